/**
 * Reads the tables that only a blueprint has: `[deployment]` with its steps, and a service's routes.
 *
 * Nothing here throws or stops at a fault. Faults collect in the reader, a wrong key is left out of the result, and the result counts only
 * if the reader has no fault in the end. `reader.isBroken(path)` says that a key, or a table above it, has a fault already. A rule asks it
 * in order not to report what only follows from that fault.
 */
import * as Schema from "effect/Schema";
import type { Path } from "../../config/toml/positions.ts";
import { unknownKeyHint } from "../../config/toml/reader.ts";
import { nearest } from "../../kernel/nearest.ts";
import { routesMax } from "../release/release.ts";
import { stepsMax } from "../release/rollout.ts";
import { portOfRoute, routePortFault, unnamedPortFault } from "../release/route-ports.ts";
import { redirectsByDefault } from "../routing/features.ts";
import { pathFault, withUpperEscapes } from "../routing/path.ts";
import { isWildcard, anyHost, isHttp } from "../routing/plan.ts";
import { Page, pageBytesMax, type HttpRoute, type Route } from "../routing/spec.ts";
import { isTable, type Table } from "../../config/toml/file.ts";
import type { WorkloadReader } from "../../workloads/file/reader.ts";
import { topKeys, type Decoded, type Keys } from "../../workloads/file/schema.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { deploymentKeys, routeKeys, serviceKeys, stepKeys, type DeploymentTable } from "./schema.ts";

export type { Table };

type HttpKeys = Omit<Decoded<typeof routeKeys>, "port" | "to" | "allow">;
type StepTable = Decoded<typeof stepKeys>;

/** Decodes the `keys` of a table, and reports unknown ones. `others` are further known keys, which the caller reads itself. */
export function readTable<K extends Keys>(
  reader: WorkloadReader,
  table: Table,
  keys: K,
  path: Path,
  others: readonly string[] = [],
): Decoded<K> {
  const known = [...Object.keys(keys), ...others];
  for (const name of Object.keys(table)) {
    if (!known.includes(name)) reader.fault([...path, name], `${name} is not known here`, explainUnknownKey(name, known, path));
  }
  const ownEntries = Object.entries(table).filter(([name]) => Object.hasOwn(keys, name));
  // `readKeys` fills in `${env:…}`, and reports each wrong value and each required key that is missing.
  return reader.readKeys(Object.fromEntries(ownEntries), keys, path);
}

function explainUnknownKey(name: string, known: readonly string[], tablePath: Path): string {
  // In TOML, a service's key that is written below one of its sub-tables lands in that table. A service itself has the path services.N.
  const isInSubTableOfService = tablePath[0] === "services" && tablePath.length > 2;
  const isKeyOfService = Object.hasOwn(topKeys, name) || Object.hasOwn(serviceKeys, name);
  if (isInSubTableOfService && isKeyOfService) return "move it to just below [[services]]";
  return unknownKeyHint(nearest(name.toLowerCase(), known), known);
}

/**
 * The entries of a list of tables, not yet decoded. A value that is no such list, or has more than `max` entries, is one fault and gives no
 * entry at all. `header`: how a person writes one entry.
 */
export function readList(reader: WorkloadReader, written: unknown, path: Path, header: string, max: number): readonly Table[] {
  if (written === undefined) return [];
  return reader.readEntries(written, path, max, `write ${header} on a line, and its keys below`) ?? [];
}

// The deployment

/** Only the written keys are returned, so a service's table can be laid over the application's. That holds for `steps` too. */
export function readDeployment(reader: WorkloadReader, written: unknown, path: Path): DeploymentTable {
  if (written === undefined) return {};
  if (!isTable(written)) {
    reader.fault(path, "deployment must be a table", 'write [deployment], and below it strategy = "canary"');
    return {};
  }
  const table = readTable(reader, written, deploymentKeys, path, ["steps"]);
  if (written["steps"] === undefined) return table;
  return { ...table, steps: readSteps(reader, written["steps"], [...path, "steps"]) };
}

/** Each step must have a larger share than the step just before it. Beside a step without a valid `percent`, nothing is compared. */
function readSteps(reader: WorkloadReader, written: unknown, path: Path): readonly StepTable[] {
  // A rollout gets one more step than is written, the last one to 100 %.
  const tables = readList(reader, written, path, "[[deployment.steps]]", stepsMax - 1);
  const steps = tables.map((table, index) => readTable(reader, table, stepKeys, [...path, index]));
  for (const [index, { percent }] of steps.entries()) {
    const percentBefore = steps[index - 1]?.percent;
    if (percent === undefined || percentBefore === undefined) continue;
    // Shares are stored in hundredths of a percent, so they must differ after that rounding.
    const grows = Math.round(percent * 100) > Math.round(percentBefore * 100);
    if (!grows)
      reader.fault(
        [...path, index, "percent"],
        `the step before has ${percentBefore}% already`,
        "let the share grow with each step",
      );
  }
  return steps;
}

// Routes

export function readRoutes(reader: WorkloadReader, written: unknown, path: Path): readonly Route[] {
  const tables = readList(reader, written, path, "[[services.routes]]", routesMax);
  return tables.map((table, index) => readRoute(reader, table, [...path, index]));
}

/** A table with a valid `port` is a TCP route. Any other is an HTTP route, also an empty one. */
function readRoute(reader: WorkloadReader, written: Table, path: Path): Route {
  const table = normaliseRoute(written);
  const wrongHost = typeof table["host"] === "string" ? hostFault(table["host"]) : undefined;
  if (wrongHost !== undefined) {
    reader.fault([...path, "host"], wrongHost.message, wrongHost.hint);
    // The route is read on as one without a host, so that the host's Schema adds no second, vaguer fault.
    delete table["host"];
  }
  if (typeof table["to"] === "number") {
    reader.fault(
      [...path, "to"],
      "to is the name of a port, not its number",
      'name the port in [[services.ports]], then write to = "NAME"',
    );
    delete table["to"];
  }
  const { port, to, allow, ...httpKeys } = readTable(reader, table, routeKeys, path);
  const ofBothKinds = { ...(to !== undefined && { to }), ...(allow !== undefined && { allow }) };
  if (port === undefined) return { ...buildHttpRoute(reader, httpKeys, path), ...ofBothKinds };
  if (Object.keys(httpKeys).length > 0) {
    const hint = `leave port out for HTTP, which has the entrances' own ports; to = "NAME" chooses the service's port`;
    reader.fault([...path, "port"], "a TCP route has only a port, to and allow", hint);
  }
  return { port, ...ofBothKinds };
}

/** Without `host` a route takes any host ("*"), and without `path` all paths ("/"). */
function buildHttpRoute(reader: WorkloadReader, keys: HttpKeys, path: Path): HttpRoute {
  const { host = anyHost, tls_secret: secret } = keys;
  // Requests are matched by spelling, so "%2f" is stored as "%2F". `pathFault` refuses a segment . or .., and a % that begins no escape.
  const prefix = withUpperEscapes(keys.path ?? "/");
  const wrongPrefix = pathFault(prefix);
  if (wrongPrefix !== undefined) reader.fault([...path, "path"], wrongPrefix.message, wrongPrefix.hint);

  if (secret !== undefined && keys.tls !== undefined && keys.tls !== "cloud")
    reader.fault([...path, "tls_secret"], "tls is given as well", "write only one of the two");
  // Where both are given, the rules below see only `tls_secret`.
  const tls = secret === undefined ? keys.tls : { secret, ...(keys.tls === "cloud" && { cloud: true as const }) };
  if (tls !== undefined && host === anyHost && !reader.isBroken([...path, "host"]))
    reader.fault([...path, "host"], "a route with TLS must name its host", 'for example: host = "shop.example.com"');

  if (
    keys.preflight_origins !== undefined &&
    keys.password_secret === undefined &&
    !reader.isBroken([...path, "password_secret"])
  )
    reader.fault(
      [...path, "preflight_origins"],
      "the route has no password_secret",
      "remove this key: preflights reach the instances",
    );

  const errorPage = readPage(reader, keys, "error", path);
  const maintenancePage = readPage(reader, keys, "maintenance", path);
  return {
    host,
    path: prefix,
    ...(tls !== undefined && { tls }),
    ...((keys.redirect_https ?? redirectsByDefault(tls)) && { redirectHttps: true }),
    ...toRouteOptions(keys),
    ...(errorPage !== undefined && { errorPage }),
    ...(maintenancePage !== undefined && { maintenancePage }),
  };
}

/** A file is taken as it is, without `${env:…}`. */
function readPage(reader: WorkloadReader, keys: HttpKeys, kind: "error" | "maintenance", routePath: Path): string | undefined {
  const file = keys[`${kind}_page`];
  const html = keys[`${kind}_html`];
  const path = [...routePath, `${kind}_page`];
  if (file === undefined) return html;
  if (html !== undefined) return reader.fault(path, `${kind}_html is given as well`, "write only one of the two");
  const text = reader.readText(file, path);
  if (text === undefined || Schema.is(Page)(text)) return text;
  return reader.fault(
    path,
    `${file} is empty, or has more than ${pageBytesMax / 1024} KiB`,
    "write a small HTML page, and load its images from another host",
  );
}

/** Defaults are left out, so that a route which spells them out needs no newer cluster. `protocol = "http"` is such a default. */
const toRouteOptions = (keys: HttpKeys): Partial<HttpRoute> => ({
  ...(keys.redirect_host !== undefined && { redirectHost: keys.redirect_host }),
  ...(keys.strip_prefix === true && { stripPrefix: true }),
  ...(keys.protocol !== undefined && keys.protocol !== "http" && { protocol: keys.protocol }),
  ...(keys.password_secret !== undefined && { passwordSecret: keys.password_secret }),
  ...(keys.preflight_origins !== undefined && { preflightOrigins: keys.preflight_origins }),
});

/**
 * Each route must lead to a TCP port of the service. If one HTTP route of a port has `http2` or `grpc`, each must have one of the two. Only
 * the first route with plain HTTP is reported, and none if that route's own `protocol` was wrong.
 */
export function checkRoutePorts(reader: WorkloadReader, routes: readonly Route[], ports: Template["ports"], path: Path): void {
  for (const [index, route] of routes.entries()) {
    const fault = routePortFault(ports, route) ?? unnamedPortFault(ports, route);
    if (fault !== undefined && !reader.isBroken([...path, index, "to"]))
      reader.fault([...path, index, "to"], fault.message, fault.hint);
  }
  const http2Ports = routes.flatMap((route) =>
    isHttp(route) && route.protocol !== undefined ? [portOfRoute(ports, route)] : [],
  );
  const plainIndex = routes.findIndex(
    (route) => isHttp(route) && route.protocol === undefined && http2Ports.includes(portOfRoute(ports, route)),
  );
  if (plainIndex < 0 || reader.isBroken([...path, plainIndex, "protocol"])) return;
  const message = "another route says that this route's port speaks HTTP/2";
  reader.fault([...path, plainIndex], message, "give each route that protocol, or name another port with to");
}

/** Explains the common mistakes in a route's host: a star elsewhere than in a leading "*.", a port, letters outside ASCII. */
function hostFault(host: string): { readonly message: string; readonly hint: string } | undefined {
  if (hasVariables(host) || host === anyHost) return undefined;
  const afterWildcard = isWildcard(host) ? host.slice(1) : host;
  if (afterWildcard.includes("*"))
    return {
      message: "a wildcard stands for the whole first label of a host",
      hint: 'write host = "*.example.com", or leave host out to take all other names',
    };
  const nameBeforePort = /^([^:/]+):\d+$/.exec(host)?.[1];
  if (nameBeforePort !== undefined)
    return { message: "a host has no port; routes answer on the entrances' ports", hint: `write host = "${nameBeforePort}"` };
  const punycode = /\P{ASCII}/u.test(host) ? URL.parse(`http://${host}`)?.hostname : undefined;
  if (punycode !== undefined) return { message: "clients send this host as punycode", hint: `write host = "${punycode}"` };
  return undefined;
}

/** The `${env:…}` of a host is not filled in yet. Such a host is neither normalised nor explained; only its Schema checks it later. */
const hasVariables = (host: string): boolean => host.includes("$");

/** A copy with `host` and `path` in their usual spelling. A value of another type is left for the reader to refuse. */
function normaliseRoute({ host, path, ...otherKeys }: Table): Table {
  return {
    ...otherKeys,
    ...(host !== undefined && { host: normaliseHost(host) }),
    ...(path !== undefined && { path: normalisePath(path) }),
  };
}

/** Host names ignore case and a last dot. */
function normaliseHost(host: unknown): unknown {
  if (typeof host !== "string" || hasVariables(host)) return host;
  return host.toLowerCase().replace(/\.$/, "");
}

/** "/api/" and "/api/*" are "/api", and "/*" is "/". */
function normalisePath(path: unknown): unknown {
  if (typeof path !== "string" || !path.startsWith("/")) return path;
  const prefix = path.replace(/\/\*?$/, "");
  return prefix === "" ? "/" : prefix;
}
