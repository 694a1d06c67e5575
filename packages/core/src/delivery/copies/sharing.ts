/** What one copy of a blueprint has in common with the others. Each finding has a key, KIND:NAME, by which people agree to it. */
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { projectFolder } from "../../workloads/secret/names.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import { anyHost, isHttp } from "../routing/plan.ts";
import type { sharedKinds } from "./commands.ts";
import type { Copy, Part } from "./parts.ts";
import { listUsedServices } from "../../workloads/spec/bindings.ts";

export interface Sharing {
  readonly key: string;
  readonly kind: (typeof sharedKinds)[number];
  /** As the blueprint would write it. */
  readonly name: string;
  /** The applications that have it too. */
  readonly others: readonly string[];
}

type ValueOf = (path: string) => string | undefined;

/** `identity` is the same for the same thing, whichever tenant names it. */
interface Resource extends Pick<Sharing, "kind" | "name"> {
  readonly identity: string;
}

/** `valueOf` gives the text of a secret, if the caller may know it. */
export function findSharings(world: World, copy: Copy, others: readonly Copy[], valueOf: ValueOf): readonly Sharing[] {
  if (others.length === 0) return [];
  const own = new Set(copy.parts.map(({ id }) => id));
  const isOwnService = ({ kind, identity }: Resource): boolean => kind === "service" && own.has(identity);
  const used = copy.parts.flatMap((part) => listResources(world, part)).filter((resource) => !isOwnService(resource));
  const hosts = listMentionedHosts(copy, valueOf);
  const found = others.flatMap((other) => {
    const theirs = new Set(other.parts.flatMap((part) => listResources(world, part)).map(identify));
    const common = used.filter((resource) => theirs.has(identify(resource)));
    return [...common, ...findMentioned(world, copy, hosts, other)].map((resource) => ({ ...resource, other: other.name }));
  });
  const byKey = Map.groupBy(found, ({ kind, name }) => `${kind}:${name}`);
  return [...byKey].flatMap(([key, same]) =>
    same.slice(0, 1).map(({ kind, name }) => ({ key, kind, name, others: [...new Set(same.map(({ other }) => other))] })),
  );
}

const identify = ({ kind, identity }: Resource): string => `${kind}:${identity}`;
const resource = (kind: Resource["kind"], name: string, identity = name): Resource => ({ kind, name, identity });
const service = (world: World, id: string): Resource => resource("service", fullNameOf(world, id), id);

/** A part counts as a user of itself, so that a copy which names it has it in common with its application. */
export function listResources(world: World, part: Part): readonly Resource[] {
  const { template, backup, tenant } = part.spec;
  const repository = backup?.repository?.location.replace(/(?<=.)\/+$/, "");
  const certificates = part.routes.filter(isHttp).flatMap(({ tls }) => (typeof tls === "object" ? tls.secret : []));
  const passwords = part.routes.filter(isHttp).flatMap(({ passwordSecret }) => passwordSecret ?? []);
  const secrets = [...secretPathsOf(template, null), ...repositorySecretsOf(backup, null), ...certificates, ...passwords];
  const group = template.container?.peerGroup;
  const writers = template.volumes.flatMap(({ from }) => from?.split(".", 1) ?? []);
  return [
    ...[part.id, ...listUsedServices(template), ...writers].map((id) => service(world, id)),
    ...secrets.map((path) => resource("secret", path, inTenant(path, tenant))),
    ...hostsOf(part).map((host) => resource("host", host)),
    ...(repository === undefined ? [] : [resource("repository", repository)]),
    ...template.volumes.flatMap(({ volume }) => (volume === undefined ? [] : resource("volume", volume))),
    ...template.mounts.flatMap(({ source, readOnly }) => (readOnly ? [] : resource("folder", source))),
    ...(group === undefined ? [] : [resource("group", group, inTenant(group, tenant))]),
  ];
}

const hostsOf = ({ routes }: Part): readonly string[] =>
  routes.filter(isHttp).flatMap(({ host }) => (host === anyHost ? [] : host));

/**
 * The words with a dot in the copy's commands, variables and files, and the hosts that it redirects to. A job that calls
 * https://shop.example.com/cron needs no `uses` to reach production.
 */
function listMentionedHosts({ name, parts }: Copy, valueOf: ValueOf): ReadonlySet<string> {
  const texts = parts.flatMap(({ spec: { template, tenant }, routes }) => [
    // The values of a project's `.env` are secrets in its own folder.
    ...secretPathsOf(template, tenant).flatMap((path) =>
      path.startsWith(inTenant(projectFolder(name), tenant)) ? (valueOf(path) ?? []) : [],
    ),
    ...template.command,
    ...(template.init?.command ?? []),
    ...Object.values(template.environment),
    ...template.files.map(({ content }) => content),
    ...routes.filter(isHttp).flatMap(({ redirectHost }) => redirectHost ?? []),
  ]);
  const words = texts.flatMap((text) => text.toLowerCase().match(/[a-z0-9.@-]+/g) ?? []);
  // In a URL the host follows "USER:PASSWORD@". A mail address names no server, but asking once too often does no harm.
  const hosts = words.map((word) => word.slice(word.lastIndexOf("@") + 1).replace(/\.$/, ""));
  return new Set(hosts.filter((host) => host.includes(".")));
}

function findMentioned(world: World, copy: Copy, mentioned: ReadonlySet<string>, other: Copy): readonly Resource[] {
  const isMentioned = ({ id, name }: Part): boolean => {
    // Inside an application, NAME.service.aether is its own service of that name.
    const isShadowed = copy.parts.some((own) => own.name === id);
    const byId = !isShadowed && mentioned.has(`${id}.service.aether`);
    return byId || mentioned.has(`${name}.${other.name}.app.aether`);
  };
  const hosts = other.parts.flatMap(hostsOf).filter((host) => mentioned.has(host));
  return [...other.parts.filter(isMentioned).map(({ id }) => service(world, id)), ...hosts.map((host) => resource("host", host))];
}
