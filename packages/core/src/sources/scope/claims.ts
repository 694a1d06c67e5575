/**
 * A claim is something that a service or job names, and that its scope does not give it (docs/internals/identity.md).
 * A writer with that scope may keep an application's claims, and add none.
 */
import { parseSecretReference } from "../../config/references.ts";
import { services } from "../../delivery/application/state.ts";
import type { Part } from "../../delivery/copies/parts.ts";
import { listOverlapping } from "../../delivery/routing/change.ts";
import { anyHost, isHttp } from "../../delivery/routing/plan.ts";
import type { Route } from "../../delivery/routing/spec.ts";
import { routings } from "../../delivery/routing/state.ts";
import { coversApplication, type AccessScope } from "../../kernel/access-rights.ts";
import type { Registry } from "../../kernel/registry.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { findOwner } from "../../workloads/names/grant.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { confineWorld } from "../../workloads/scope/confined-world.ts";
import { grantsSecret, isReservedSecret, ownsPart, ownsService, ownsVolume, stemOf } from "../../workloads/scope/ownership.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { loginPathsOf, repositoryOf } from "../../workloads/secret/registry-login.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import { serviceOfUsed } from "../../workloads/spec/roles.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { VolumeUse } from "../../workloads/spec/storage.ts";
import { coversHost } from "../../workloads/tenant/grants.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { listClusterAccess, listHostAccess, withWriting } from "./host-access.ts";
import { isOwnSecret, mayMeanAnother } from "./secrets.ts";

export interface Claim {
  readonly kind: "host-access" | "cluster" | "secret" | "image" | "artifact" | "route" | "service" | "volume" | "backup";
  readonly text: string;
  /** What else must be equal for two claims to be the same. */
  readonly terms?: unknown;
  /** The flag of a grant that would give it. */
  readonly flag?: string;
}

export interface Claimant {
  readonly registry: Registry;
  readonly scope: AccessScope;
  /** Before the change. It tells whose things are, because the change itself may take them over. */
  readonly world: World;
  /** After the change. It has the services that the change adds. */
  readonly after: World;
  /** What the application has before the change. */
  readonly held: readonly Part[];
  /** Of the writer, for the artifacts that a plan counts as uploaded. */
  readonly name?: string;
}

export const listClaims = (claimant: Claimant, part: Part): readonly Claim[] => [
  // Access to one node is no access to another, such as a member's machine.
  ...listHostAccess(part.spec).map((text): Claim => ({ kind: "host-access", text, terms: part.spec.constraints })),
  ...listClusterAccess(part.spec).map((text): Claim => ({ kind: "cluster", text })),
  ...claimSecrets(claimant, part),
  ...claimImage(claimant, part),
  ...claimArtifacts(claimant, part),
  ...part.routes.flatMap((route) => claimRoute(claimant, route)),
  ...claimServices(claimant, part),
  ...claimPeerGroup(claimant, part),
  ...claimVolumes(claimant, part),
  ...claimRepository(part),
];

/** An entrance's secret is another claim than an instance's, since only an instance can show its value. */
function claimSecrets({ registry, world, after, scope }: Claimant, { spec, routes }: Part): readonly Claim[] {
  const isGiven = (path: string): boolean => {
    if (grantsSecret(scope, path) && !isReservedSecret(path)) return true;
    const isGenerated = after.countBy(services, "generates", path) > 0;
    return isOwnSecret(registry, world, scope, path) && (isGenerated || !mayMeanAnother(world, path));
  };
  const claim = (what: string, path: string): readonly Claim[] =>
    isGiven(path)
      ? []
      : [{ kind: "secret", text: `${what} ${path}`, ...(!isReservedSecret(path) && { flag: `--secret ${path}` }) }];
  const ofRoutes = routes
    .filter(isHttp)
    .flatMap(({ tls, passwordSecret }) => [typeof tls === "object" ? tls.secret : [], passwordSecret ?? []].flat());
  return [
    ...secretPathsOf(spec.template, null).flatMap((path) => claim("the secret", path)),
    ...ofRoutes.flatMap((reference) => claim("a route with the secret", parseSecretReference(reference)?.path ?? reference)),
  ];
}

/** The cluster's login opens the images of other applications too. */
function claimImage({ world, scope }: Claimant, { spec }: Part): readonly Claim[] {
  const { image } = spec.template;
  const [login] = loginPathsOf(image, null);
  if (login === undefined || grantsSecret(scope, login) || (sealedAt(world, login) ?? storeFor(world, login)) === undefined)
    return [];
  return [{ kind: "image", text: `the cluster's login for the image ${repositoryOf(image)}`, flag: `--secret ${login}` }];
}

function claimArtifacts({ world, scope, name }: Claimant, { spec }: Part): readonly Claim[] {
  const visible = confineWorld(world, scope);
  // A real upload has a role before the name.
  const isAssumed = (digest: string): boolean => world.get(artifacts, digest)?.row.tags.some(({ by }) => by === name) === true;
  return artifactsOf(spec.template)
    .filter(({ digest }) => visible.get(artifacts, digest) === undefined && !isAssumed(digest))
    .map(({ digest }) => ({ kind: "artifact", text: `the artifact ${digest}` }));
}

function claimRoute({ world, scope, held }: Claimant, route: Route): readonly Claim[] {
  if (!isHttp(route)) return [{ kind: "route", text: `the route's port ${route.port}` }];
  const { host, path } = route;
  const claim: Claim = { kind: "route", text: `the route ${host}${path}` };
  // The longest path wins, so on a host that others serve too, any new path could take their visitors.
  const isForeign = ({ id }: { readonly id: string }): boolean => !ownsService(world, scope, id);
  if (world.by(routings, "host", host).some(isForeign)) return [claim];
  const isAbove = (own: Route): boolean =>
    isHttp(own) && own.host === host && (own.path === "/" || `${path}/`.startsWith(`${own.path}/`));
  if (held.some(({ routes }) => routes.some(isAbove))) return [];
  // A name takes visitors from the wildcard above it. A wildcard gets the requests and the certificate of the names below it.
  if (listOverlapping(world, host).some(isForeign)) return [claim];
  if (scope.hosts?.some((grant) => coversHost(grant, host)) === true) return [];
  return [host === anyHost ? claim : { ...claim, flag: `--host ${shellWord(host)}` }];
}

/** A name that leads nowhere is a claim too, because anybody's service may get it later. */
function claimServices({ world, after, scope }: Claimant, { name, spec: { template } }: Part): readonly Claim[] {
  const needed = [
    ...listNeededServices(template),
    ...Object.values(template.hostAliases ?? {}).map(serviceOfUsed),
    template.container?.networkOf ?? [],
  ].flat();
  const foreign = needed.filter((id) => !ownsPart(after, scope, id)).map((id) => `the service ${fullNameOf(world, id)}`);
  // At its next deployment, a user of a missing service would be bound to this one.
  const isAwaited =
    findOwner(world, name) === undefined && world.by(workloads, "uses", name).some(({ id }) => !ownsPart(world, scope, id));
  return [...foreign, ...(isAwaited ? [`the name ${name}, which another application uses`] : [])].map((text) => ({
    kind: "service",
    text,
  }));
}

/** The members of a group reach each other at every port. A Compose project's group has the project's name. */
function claimPeerGroup({ world, scope }: Claimant, { spec }: Part): readonly Claim[] {
  const group = spec.template.container?.peerGroup;
  if (group === undefined) return [];
  const isForeignMember = ({ id, row }: Workload): boolean =>
    row.spec.template.container?.peerGroup === group &&
    row.spec.tenant === undefined &&
    !isRemoved(row.wanted) &&
    !ownsPart(world, scope, id);
  const isOwn = coversApplication(scope, group) && ![...world.all(workloads)].some(isForeignMember);
  return isOwn ? [] : [{ kind: "service", text: `the peer group ${group}` }];
}

function claimVolumes({ world, after, scope }: Claimant, { id, spec }: Part): readonly Claim[] {
  const isForeign = (volume: string): boolean => world.get(volumes, volume) !== undefined && !ownsVolume(world, scope, volume);
  const describeForeign = ({ name, from = id, volume: standaloneName, ofApplication }: VolumeUse): string | undefined => {
    if (ofApplication?.id !== undefined) return isForeign(ofApplication.id) ? `the volume ${name}` : undefined;
    if (standaloneName !== undefined) return `the volume ${standaloneName}`;
    // A volume's id begins with the id of its first writer, and anybody's workload may get a free id later.
    const existing = world.by(volumes, "name", stemOf(from)).filter((each) => each.id.endsWith(`.${name}`));
    const isOwn = existing.length === 0 ? ownsPart(after, scope, stemOf(from)) : !existing.some((each) => isForeign(each.id));
    return isOwn ? undefined : `the volume ${name} of ${from}`;
  };
  return spec.template.volumes.flatMap((entry) => {
    const foreign = describeForeign(entry);
    return foreign === undefined ? [] : withWriting(foreign, entry.readOnly).map((text): Claim => ({ kind: "volume", text }));
  });
}

/** The agent reaches a repository with its own rights, and sends the keys there. So the place and the keys are one claim. */
function claimRepository({ spec }: Part): readonly Claim[] {
  const repository = spec.backup?.repository;
  return repository === undefined
    ? []
    : [{ kind: "backup", text: `the backup repository ${repository.location}`, terms: repository }];
}
