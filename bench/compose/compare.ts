/** Compares a blueprint with Compose's own reading of its project. It uses none of the import's conversions. */
import { dirname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { parse } from "smol-toml";
import type { Imported } from "../../packages/node/src/delivery/compose/to-blueprint.ts";

interface Limits {
  readonly memory?: string;
  readonly cpus?: number;
}

interface ComposeService {
  readonly image?: string;
  readonly build?: { readonly context: string };
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
  readonly user?: string;
  readonly working_dir?: string;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly ports?: readonly { target: number; published?: string; protocol: string; host_ip?: string }[];
  readonly volumes?: readonly { target: string; read_only?: boolean }[];
  readonly secrets?: readonly { source: string; target?: string }[];
  readonly networks?: Readonly<Record<string, unknown>>;
  readonly depends_on?: Readonly<Record<string, unknown>>;
  readonly healthcheck?: { readonly test?: readonly string[]; readonly disable?: boolean; readonly retries?: number };
  readonly mem_limit?: string;
  readonly cpus?: number;
  readonly deploy?: { readonly resources?: { readonly limits?: Limits } };
}

export interface ComposeConfig {
  readonly services: Readonly<Record<string, ComposeService>>;
}

/** A service or job as the blueprint's text has it. */
interface Written {
  readonly name: string;
  readonly image?: string;
  readonly build?: { readonly context: string };
  readonly working_dir?: string;
  readonly before?: readonly string[];
  readonly routes?: readonly unknown[];
  readonly networks?: readonly string[];
  readonly ports?: readonly { to?: number; host?: number; through?: number; protocol: string; private?: boolean }[];
  readonly engine_socket?: string;
  readonly host_network?: boolean;
  readonly privileged?: boolean;
}

interface Pair {
  readonly compose: ComposeService;
  readonly written: Written;
  readonly template: Template;
}

interface Project {
  readonly imported: Imported;
  readonly pairs: ReadonlyMap<string, Pair>;
}

function listWritten({ text }: Imported): readonly Written[] {
  const { services = [], jobs = [] } = parse(text) as unknown as Record<string, Written[] | undefined>;
  return [...services, ...jobs];
}

export const needsGrant = (imported: Imported): boolean =>
  listWritten(imported).some((each) => (each.engine_socket ?? each.host_network ?? each.privileged) !== undefined);

/** One line for each difference. */
export function compareProject({ services }: ComposeConfig, imported: Imported): readonly string[] {
  const all = listWritten(imported);
  const parts = [...imported.blueprint.services, ...(imported.blueprint.jobs ?? [])];
  const pairs = new Map<string, Pair>();
  const missing: string[] = [];
  for (const [key, compose] of Object.entries(services)) {
    const name = key.toLowerCase().replaceAll(/[^a-z\d]+/g, "-");
    const note = imported.notes.find(({ message }) => message.startsWith(`${key} is named `));
    const written = all.find((each) => each.name === (note?.message.split(" ").at(-1) ?? name));
    const part = parts.find((each) => each.name === written?.name);
    if (written && part) pairs.set(key, { compose, written, template: toSpec(part.workload.file, {}).template });
    else if (!/^traefik(?::|$)|caddy-docker-proxy/.test(compose.image ?? "")) missing.push(`${key}: it is missing`);
  }
  const differences = [...pairs].flatMap(([key, pair]) =>
    Object.entries(aspects).flatMap(([aspect, compare]) =>
      compare(pair, { imported, pairs }).map((what) => `${key}: ${aspect}: ${what}`),
    ),
  );
  return [...missing, ...differences];
}

/** Each gives what differs. */
const aspects: Readonly<Record<string, (pair: Pair, project: Project) => readonly string[]>> = {
  image: compareImage,
  command: compareCommand,
  variables: compareVariables,
  ports: comparePorts,
  mounts: compareMounts,
  networks: compareNetworks,
  dependencies: compareDependencies,
  "health check": compareCheck,
  limits: compareLimits,
};

const unlessEqual = (what: string, actual: unknown, wanted: unknown): readonly string[] =>
  isDeepStrictEqual(actual, wanted) ? [] : [what];

function compareImage({ compose, written }: Pair, { imported, pairs }: Project): readonly string[] {
  const short = (image = "") => image.replace(/^docker\.io\/(?:library\/)?/, "");
  if (written.build === undefined) return unlessEqual("name", short(written.image), short(compose.image));
  const builder = compose.build
    ? compose
    : [...pairs.values()].find((other) => other.compose.build && other.compose.image === compose.image)?.compose;
  return unlessEqual("context", resolve(dirname(imported.path), written.build.context), builder?.build?.context);
}

function compareCommand({ compose, written, template }: Pair): readonly string[] {
  const words = [...(compose.entrypoint ?? []), ...(compose.command ?? [])];
  const wanted = compose.entrypoint === null ? [[], words] : [words, []];
  return [
    ...unlessEqual("words", [template.command, template.container?.args ?? []], wanted),
    ...unlessEqual("user", template.user, compose.user),
    ...unlessEqual("working_dir", written.working_dir, compose.working_dir),
  ];
}

/** As the container gets them, with the secrets filled in. */
function compareVariables({ compose, template }: Pair, { imported }: Project): readonly string[] {
  const filled = (text: string | undefined) =>
    text?.replaceAll(/\$\$\{|\$\{secrets:([^}]+)\}/g, (_whole, name?: string) =>
      name ? (imported.values.get(name) ?? "") : "${",
    );
  const names = new Set([...Object.keys(compose.environment ?? {}), ...Object.keys(template.environment)]);
  return [...names].filter((name) => filled(template.environment[name]) !== (compose.environment?.[name] ?? undefined));
}

/** Port 80 may be a route, and a port that is bound to one address is private. Nothing else may be public. */
function comparePorts({
  compose: { ports: wanted = [] },
  written: { ports = [], routes, host_network: isOnHost },
}: Pair): readonly string[] {
  const lacking = wanted.filter(({ target, published, protocol, host_ip: address = "0.0.0.0" }) => {
    const same = ports.filter(
      ({ to = target, through = to, ...port }) =>
        to <= target && target <= through && (port.protocol === "udp") === (protocol === "udp"),
    );
    if (!["0.0.0.0", "::"].includes(address)) return same.every((port) => port.private !== true);
    if (published === "80" && routes !== undefined) return same.length === 0;
    return !same.some(({ host, to = target }) => published === undefined || (host ?? NaN) + target - to === Number(published));
  });
  const opened = ports.filter(
    (port) => port.private !== true && isOnHost !== true && wanted.every(({ target }) => target !== port.to),
  );
  return [...lacking.map(({ target }) => `${target} is not published`), ...opened.map(({ to }) => `${to} is public`)];
}

/** Each path shows something, and can be written if Compose lets it be. */
function compareMounts({ compose, written, template }: Pair): readonly string[] {
  const lists = written as unknown as Record<
    string,
    readonly { path?: string; read_only?: boolean; access?: string }[] | undefined
  >;
  const writable = new Map<string | undefined, boolean>([[written.engine_socket, true]]);
  for (const list of ["volumes", "volume_mounts", "mounts", "tmpfs"])
    for (const entry of lists[list] ?? []) writable.set(entry.path, entry.read_only !== true && entry.access !== "read-only");
  for (const { path } of [...(template.container?.assets ?? []), ...template.files]) writable.set(path, false);
  const mounts = (compose.volumes ?? []).flatMap(({ target, read_only: isReadOnly = false }) => {
    const path = resolve("/", target);
    // The import says that it leaves the time zone to TZ.
    if (/^\/etc\/(?:localtime|timezone)$/.test(path)) return [];
    // A folder with a private key comes as secrets, one for each file.
    if (isReadOnly && template.files.some((file) => file.path.startsWith(`${path}/`))) return [];
    if (!writable.has(path)) return `${path} is missing`;
    return path === written.engine_socket || writable.get(path) !== isReadOnly
      ? []
      : `${path} is ${isReadOnly ? "writable" : "read-only"}`;
  });
  const secrets = (compose.secrets ?? []).map(({ source, target = source }) => resolve("/run/secrets", target));
  return [...mounts, ...secrets.filter((path) => !writable.has(path)).map((path) => `${path} is missing`)];
}

/** Two services share a network exactly if they do under Compose. */
function compareNetworks(own: Pair, { pairs }: Project): readonly string[] {
  const overlap = (some: readonly string[], others: readonly string[]) => some.some((name) => others.includes(name));
  const inCompose = ({ compose }: Pair) => Object.keys(compose.networks ?? {});
  const inBlueprint = ({ written }: Pair) => (written.host_network === true ? [] : (written.networks ?? ["default"]));
  const differing = [...pairs].filter(
    ([, other]) => other !== own && overlap(inCompose(own), inCompose(other)) !== overlap(inBlueprint(own), inBlueprint(other)),
  );
  return differing.length === 0 ? [] : [`with ${differing.map(([key]) => key).join(", ")}`];
}

/** A job comes before the service, or before those that a job comes before. Any other is waited for. */
function compareDependencies({ compose, written, template }: Pair, { pairs }: Project): readonly string[] {
  return Object.keys(compose.depends_on ?? {}).filter((key) => {
    const other = pairs.get(key)?.written;
    if (other === undefined) return false;
    if (other.before === undefined) return template.waitFor?.includes(other.name) !== true;
    return !(written.before ?? [written.name]).every((name) => other.before?.includes(name));
  });
}

function compareCheck({ compose: { healthcheck = {} }, written, template: { readiness } }: Pair): readonly string[] {
  const [kind, ...words] = healthcheck.test ?? [];
  // A job ends instead, and without a test the image's own check counts.
  if (written.before !== undefined || kind === undefined) return [];
  if (kind === "NONE" || healthcheck.disable === true) return unlessEqual("it is not off", readiness?.command, undefined);
  return [
    ...unlessEqual("command", readiness?.command, kind === "CMD" ? words : ["/bin/sh", "-c", words.join(" ")]),
    ...unlessEqual("retries", readiness?.failures, healthcheck.retries ?? readiness?.failures),
  ];
}

/** Zero is no limit. */
function compareLimits({ compose, template }: Pair): readonly string[] {
  const { memory = compose.mem_limit, cpus = compose.cpus } = compose.deploy?.resources?.limits ?? {};
  const { resources, memoryLimitBytes = resources.memoryBytes, cpuLimitMillis = resources.cpuMillis } = template;
  return [
    ...unlessEqual("memory", memoryLimitBytes, Number(memory ?? 0)),
    ...unlessEqual("cpus", cpuLimitMillis, (cpus ?? 0) * 1_000),
  ];
}
