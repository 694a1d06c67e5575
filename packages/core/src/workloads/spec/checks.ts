/** A template's two checks: `health` restarts an instance that fails it, and `readiness` only ends its traffic. */
import { checkOfRole } from "./roles.ts";
import type { SpecFault } from "./fault.ts";
import type { Template } from "./spec.ts";

export type Check = NonNullable<Template["health"]>;
export type CheckKind = "health" | "readiness";

export const listChecks = (template: Template): readonly (readonly [CheckKind, Check])[] =>
  (["health", "readiness"] as const).flatMap((kind) => (template[kind] === undefined ? [] : [[kind, template[kind]] as const]));

export const hasCheck = ({ health, readiness }: Template): boolean => (health ?? readiness) !== undefined;

/** The port that a tcp or http check connects to. */
export const portOfCheck = ({ ports }: Template, check: Check) =>
  ports.find(({ name, protocol }) => (check.port === undefined ? protocol !== "udp" : name === check.port));

/** Whether the check imitates a visitor's request. Only an HTTP check of the route's port does, by default the first. */
export const isVisitorLike = (template: Template, check: Check): boolean =>
  check.type === "http" && portOfCheck(template, check)?.name === (template.checkRoute?.port ?? template.ports[0]?.name);

/** The headers that make a check look like a visitor's request through the release's route. */
export function visitorHeaders(template: Template, check: Check): Readonly<Record<string, string>> {
  const route = isVisitorLike(template, check) ? template.checkRoute : undefined;
  return { ...(route && { Host: route.host }), ...(route?.isTls === true && { "X-Forwarded-Proto": "https" }) };
}

/** Without `path` it only connects. `port` is the name. */
export interface RemoteCheck {
  readonly port: string;
  readonly timeoutMs: number;
  readonly path?: string;
  readonly isTls?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The part of the check that another node can run. A command runs only on the instance's node, and no other node gets the workload's secrets. */
export function toRemoteCheck(template: Template): RemoteCheck | undefined {
  const check = template.readiness ?? template.health;
  const declared = check === undefined || check.type === "exec" ? undefined : portOfCheck(template, check);
  if (check === undefined || declared === undefined) return undefined;
  const { timeoutMs, path = "/", headers = {} } = check;
  const port = declared.name;
  if (check.type === "tcp" || Object.values(headers).some((text) => text.includes("${"))) return { port, timeoutMs };
  // Other nodes get the checks of many workloads in one frame, which no tenant must be able to overfill.
  if (JSON.stringify([path, headers]).length > remoteBytesMax) return { port, timeoutMs };
  return {
    port,
    timeoutMs,
    path,
    isTls: declared.protocol === "https",
    headers: { ...visitorHeaders(template, check), ...headers },
  };
}

const remoteBytesMax = 2_048;
const headersMax = 16;
/** They would make the request another one than a plain GET. */
const framingHeaders = /^(?:content-length|transfer-encoding|connection|upgrade|expect|trailer)$/i;

export function* checkFaults(template: Template): Iterable<SpecFault> {
  for (const [kind, check] of listChecks(template))
    for (const [path, message, hint] of validateCheck(check, template.ports)) yield { path: [kind, ...path], message, hint };
  const { roles = [], ports } = template;
  for (const [index, role] of roles.entries()) {
    if (roles.findIndex(({ name }) => name === role.name) < index)
      yield { path: ["roles", index, "name"], message: `two roles have the name ${role.name}`, hint: "give each its own name" };
    if ((role.path === undefined) === (role.command === undefined) || role.command?.[0] === "" || role.command?.length === 0)
      yield { path: ["roles", index, "name"], message: "a role needs either a path or a command", hint: "write one of the two" };
    for (const [path, message, hint] of validateCheck(checkOfRole(role), ports))
      yield { path: ["roles", index, ...path], message, hint };
  }
}

type Faults = Iterable<readonly [path: readonly string[], message: string, hint: string]>;

function* validateCheck({ type, command, port, path, headers }: Check, ports: Template["ports"]): Faults {
  const unused = { exec: { port, path, headers }, tcp: { command, path, headers }, http: { command } }[type];
  for (const [key, value] of Object.entries(unused))
    if (value !== undefined) yield [[key], `a check of type ${type} has no ${key}`, "leave it out"];
  if (path !== undefined && !/^\/[!-~]*$/.test(path))
    yield [["path"], "this is no path of a URL", 'begin with "/", and percent-encode spaces and other letters'];
  yield* headerFaults(Object.entries(headers ?? {}));
  if (type === "exec") {
    if ((command?.[0] ?? "") === "") yield [["command"], "an exec check needs a command", "name a program"];
    return;
  }
  const names = ports.filter(({ protocol }) => protocol !== "udp").map(({ name }) => name);
  const hint = names.length === 0 ? "add one to [[ports]]" : `write one of ${names.join(", ")}`;
  if (!names.includes(port ?? ports[0]?.name ?? "")) yield [["port"], "the check names no TCP port of the workload", hint];
}

function* headerFaults(headers: readonly (readonly [string, string])[]): Faults {
  if (headers.length > headersMax)
    return yield [["headers"], `there are ${headers.length} headers`, `write at most ${headersMax}`];
  for (const [at, [name, value]] of headers.entries()) {
    const path = ["headers", name];
    if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name))
      yield [path, "this is no name of a header", "write letters, digits and hyphens, without a colon"];
    else if (framingHeaders.test(name)) yield [path, `a check cannot set ${name}`, "leave it out"];
    else if (headers.findIndex(([other]) => other.toLowerCase() === name.toLowerCase()) < at)
      yield [path, `the header ${name} is there twice`, "names of headers ignore case; remove one"];
    if (/[^ -~]/.test(value))
      yield [path, "a header's value must be printable ASCII", "write it on one line, and encode other letters"];
  }
}
