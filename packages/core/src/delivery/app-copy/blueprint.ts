/** The blueprint of a copy, derived from the releases that the original runs. */
import { isNetworkEnforced } from "../../cluster/cluster/port-policy.ts";
import type { World } from "../../kernel/world.ts";
import { servicesOf, type Scope } from "../../storage/backup/sets/scope.ts";
import { declarationOf } from "../../storage/backup/target.ts";
import { fullNameOf, shortNameOf } from "../../workloads/names/names.ts";
import { listUsedServices } from "../../workloads/spec/bindings.ts";
import { devicePaths } from "../../workloads/spec/privileges.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader, volumeIdOf, withStorage, asDeclared } from "../../workloads/spec/storage.ts";
import { jobsOf } from "../application/jobs.ts";
import { endsUpStopped, type Service } from "../application/state.ts";
import type { DeclaredService, ServiceRelease } from "../release/release.ts";
import { fastRollout } from "../release/rollout.ts";
import { routeText } from "../routing/plan.ts";
import type { CopyRequest } from "./commands.ts";
import { explainUncopyable, isolateSpec, type Isolation } from "./isolate.ts";
import { copiedPathOf, isCopied } from "./secrets.ts";
import type { SourceData } from "./source.ts";

/** One of the original's services that is copied. */
export interface Original {
  readonly id: string;
  readonly name: string;
  readonly row: Service["row"];
  readonly release: ServiceRelease;
}

export interface CopyBlueprint {
  readonly originals: readonly Original[];
  /** One for each of `originals`. */
  readonly services: readonly DeclaredService[];
  /** The names of the services that stay stopped. */
  readonly stopped: readonly string[];
  readonly secrets: { readonly copied: readonly string[]; readonly shared: readonly string[] };
  readonly leftOut: readonly string[];
}

export function deriveBlueprint(world: World, request: CopyRequest, scope: Scope, data: SourceData): CopyBlueprint {
  const all = servicesOf(world, scope);
  const originals = all.flatMap(({ id, row }): readonly Original[] =>
    row.stable === null || explainOmission({ id, row }, all) !== undefined
      ? []
      : [{ id, name: shortNameOf(world, id), row, release: row.stable }],
  );
  const tenant = all[0]?.row.tenant ?? null;
  const paths = new Set(originals.flatMap(({ release }) => secretPathsOf(release.spec.template, null)));
  const { copied = [], shared = [] } = Object.groupBy(paths, (path) =>
    isCopied(world, inTenant(path, tenant)) ? "copied" : "shared",
  );
  const isolation: Isolation = {
    names: new Map(originals.map(({ id, name }) => [id, name])),
    secretPaths: new Map(copied.map((path) => [path, copiedPathOf(request.id, path)])),
    networkKeys: chooseNetworkKeys(world, request),
  };
  const stopped = originals.filter(({ row }) => endsUpStopped(row)).map(({ name }) => name);
  const omissions = all.flatMap((service) => {
    const why = explainOmission(service, all);
    return why === undefined ? [] : `the service ${shortNameOf(world, service.id)}, which ${why}`;
  });
  const jobs = scope.service === undefined ? jobsOf(world, { application: scope.application, tenant }) : [];
  return {
    originals,
    services: originals.map((original) => declareService(world, original, data, isolation)),
    // An application that is stopped as a whole is copied in order to run.
    stopped: stopped.length === originals.length ? [] : stopped,
    secrets: { copied, shared },
    leftOut: [
      ...omissions,
      ...jobs.map(({ id }) => `the job ${shortNameOf(world, id)}`),
      ...originals.flatMap((original) => listLeftOut(world, original, isolation)),
    ],
  };
}

/** An interface of its own also keeps a process from the original's ports on the node's loopback. */
function chooseNetworkKeys(world: World, { internet }: CopyRequest): Isolation["networkKeys"] {
  if (!isNetworkEnforced(world)) return {};
  return internet === true ? { ownNetwork: true } : { internet: false };
}

function explainOmission({ row: { stable } }: Pick<Service, "id" | "row">, all: readonly Service[]): string | undefined {
  if (stable === null) return "has no release yet";
  const { networkOf } = stable.spec.template.container ?? {};
  if (networkOf === undefined) return explainUncopyable(stable.spec);
  const owner = all.find(({ id }) => id === networkOf)?.row.stable;
  const hasNetwork = owner != null && explainUncopyable(owner.spec) === undefined;
  return hasNetwork ? explainUncopyable(stable.spec) : "runs in the network of a service that is left out";
}

function declareService(world: World, original: Original, data: SourceData, isolation: Isolation): DeclaredService {
  const { id, name, row, release } = original;
  const { number: _number, ...content } = release;
  return {
    name,
    settings: { instances: countInstances(original, data), minAvailable: null, rollout: fastRollout(row.settings.rollout) },
    content: { ...content, routes: [], spec: isolateSpec(withPresentStorage(world, id, release.spec), isolation) },
  };
}

/** A copy has no visitors, so one instance is enough unless each has its own data. */
function countInstances({ id, row, release }: Original, { resized }: SourceData): number {
  const { type, template } = release.spec;
  if (type === "daemon") return 1;
  const hasOwnData = template.volumes.some((entry) => entry.ofApplication === undefined && !isReader(entry));
  const wanted = hasOwnData || template.peers !== undefined ? (resized.get(id) ?? row.total) : 1;
  return Math.min(wanted, row.total);
}

/** A volume may have been moved to another driver, and a snapshot can be copied only within its driver. */
function withPresentStorage(world: World, service: string, spec: WorkloadSpec): WorkloadSpec {
  const volumes = spec.template.volumes.map((entry) => {
    const present = isReader(entry) ? undefined : declarationOf(world, volumeIdOf(service, "0", entry));
    return present === undefined ? entry : withStorage(entry, asDeclared(present));
  });
  return { ...spec, template: { ...spec.template, volumes } };
}

function listLeftOut(world: World, { name, release }: Original, { names }: Isolation): readonly string[] {
  const { template } = release.spec;
  const foreign = listUsedServices(template).filter((id) => !names.has(id));
  const parts = [
    ...release.routes.map((route) => `the route ${routeText(route)}`),
    ...template.ports.flatMap(({ host }) => (host === undefined ? [] : `the published port ${host}`)),
    ...foreign.map((id) => `the use of ${fullNameOf(world, id)}`),
    ...template.mounts.map(({ source }) => `the node's folder ${source}`),
    ...[...devicePaths(template), ...(template.container?.cdiDevices ?? [])].map((device) => `the device ${device}`),
  ];
  return parts.map((part) => `${part} of ${name}`);
}
