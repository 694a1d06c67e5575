/** A service's ports. Without the private network, the other services reach it only at these. */
import { resolve } from "node:path";
import { child, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { overridesOf, type Conversion, type Table, type Take } from "./conversion.ts";
import { keyOf, settingsOf } from "./image-settings.ts";
import { recogniseImage } from "./known-images.ts";
import { serviceName } from "./names.ts";
import { isInternal } from "./networks.ts";

interface Port {
  readonly to: number;
  readonly protocol: string;
  readonly host?: number | undefined;
  readonly through?: number;
  /** Compose opens it to everybody. */
  readonly isPublished?: true;
}

const entriesMax = 32;

/** `mentioned`: the ports at which the project's services name this one. */
export function convertPorts(c: Conversion, take: Take, service: Node, mentioned: readonly number[]) {
  const mode = take("network_mode");
  const isOnHost = scalarText(mode) === "host";
  const key = keyOf(c, service);
  const listed = itemsOf(take("ports")).map((entry, at, all) => readPublished(c, entry, all[at - 1]?.place !== entry.place));
  const ports = isInternal(c.project, key) ? unpublish(c, service, listed) : listed;
  const isNew = ({ to, protocol }: Port): boolean => !ports.some((port) => port.to === to && port.protocol === protocol);
  for (const port of textsOf(take("expose")).flatMap(parseExposed))
    if (isNew(port)) ports.push(isOnHost ? { ...port, host: port.to, isPublished: true } : port);
  const named = mentioned.filter((to) => ports.every((port) => port.to !== to)).map((to) => ({ to, protocol: "tcp" }));
  const hasNone = ports.length + named.length === 0;
  // On the node's network each would take that port of the node.
  const exposed = hasNone && !isOnHost ? listExposed(c, service) : undefined;
  const guessed = hasNone && exposed === undefined ? guessPorts(c, service) : [];
  ports.push(...(exposed ?? []));
  for (const port of [...named, ...guessed]) if (isNew(port)) ports.push(port);
  // A route without `to` leads to the first port. So does the check of a service that has none of its own.
  const routed = findRoutedPort(c, key, service, ports);
  const ordered = fitPorts(c, service, ports).toSorted((a, b) => Number(b === routed) - Number(a === routed));
  const isFromImage = exposed !== undefined && exposed[0]?.to !== recogniseImage(service)?.port;
  const tables = ordered.map((port, at): Table => {
    const protocol = port === routed ? "http" : port.protocol;
    const isRepeated = ordered
      .slice(0, at)
      .some((other) => other !== routed && other.to === port.to && other.protocol === protocol);
    return {
      name: `${protocol}-${port.to}${isRepeated ? `-${at}` : ""}`,
      protocol,
      to: port.to,
      through: port.through,
      ...(port === routed ? { private: true } : convertAccess(port)),
    };
  });
  return { ports: tables, routes: routed && [{ path: "/" }], isFromImage };
}

function unpublish(c: Conversion, service: Node, ports: readonly Port[]): Port[] {
  const { place } = service;
  if (ports.some(({ isPublished }) => isPublished))
    c.note(
      "assumed",
      place,
      `${keyOf(c, service)} publishes no port, since its networks are internal`,
      "add a network that is not internal",
    );
  return ports.map(({ to, protocol }) => ({ to, protocol }));
}

/**
 * The entrances have port 80, so that becomes a route. But a service with 80 and 443 is a proxy, whose redirects and certificates need both
 * at one address. It gets them on a node that is no entrance, unless it has a route already, at which its visitors arrive.
 */
function findRoutedPort(c: Conversion, key: string, service: Node, ports: readonly Port[]): Port | undefined {
  const publishedAt = (number: number) => ports.find(({ host, protocol }) => host === number && protocol === "tcp");
  const http = publishedAt(80);
  const https = publishedAt(443);
  const { place } = child(service, "ports") ?? service;
  const { routes } = overridesOf(service);
  const running = c.network?.routes?.get(serviceName(c.project, key)) ?? [];
  const hasRoute = (Array.isArray(routes) ? routes : running).length > 0;
  const isRouted = http !== undefined && (https === undefined || hasRoute);
  if (https !== undefined)
    c.note(
      "changed",
      place,
      "port 443 needs a node that is no entrance",
      "or let the entrances do TLS: x-aether: {routes: [{host: NAME, tls: acme}]}",
    );
  if (!isRouted) return undefined;
  const remedy = https === undefined ? "see: aether ingress list" : "to give it port 80 of its node: x-aether: {routes: []}";
  c.note("assumed", place, `port 80 becomes a route: ${key} gets all HTTP that no other route takes`, remedy);
  return http;
}

/** A service has at most 32 entries. Where it would have more, each run of consecutive ports becomes one. */
function fitPorts(c: Conversion, service: Node, ports: readonly Port[]): readonly Port[] {
  if (ports.length <= entriesMax) return ports;
  const runs: { readonly first: Port; last: Port }[] = [];
  for (const port of ports) {
    const run = runs.at(-1);
    if (run !== undefined && continues(run.last, port)) run.last = port;
    else runs.push({ first: port, last: port });
  }
  return runs.map(({ first, last }) => {
    if (first === last) return first;
    const range = `${first.to}-${last.to}`;
    if (first.isPublished !== true) {
      if (c.network?.isEnforcing !== true)
        c.note("changed", service.place, `without the private network, only the first of ${range} is reached`, "publish them");
      return first;
    }
    if (first.host === undefined) {
      c.note("changed", service.place, `the ports ${range} get the same numbers on the node`, "a node runs one such instance");
      return { ...first, host: first.to, through: last.to };
    }
    if (first.host !== first.to)
      c.note("refused", service.place, `the ports ${range} cannot have other numbers on the node`, `write "${range}:${range}"`);
    return { ...first, through: last.to };
  });
}

const continues = (before: Port, port: Port): boolean =>
  port.protocol === before.protocol &&
  port.isPublished === before.isPublished &&
  port.to === before.to + 1 &&
  port.host === (before.host && before.host + 1);

/** A published port stays public, also in a cluster whose free ports are private. */
function convertAccess({ host, isPublished }: Port): Table {
  if (isPublished !== true) return { private: true };
  return host === undefined ? { private: false } : { host };
}

/** A range has an entry for each port. Only its first gets notes. */
function readPublished(c: Conversion, entry: Node, isFirst: boolean): Port {
  const field = c.open(entry, "port");
  const to = scalarText(field("target"));
  const published = scalarText(field("published")) ?? "";
  const ip = scalarText(field("host_ip")) ?? "";
  const protocol = scalarText(field("protocol")) ?? "tcp";
  // The mode has no effect. Reading it keeps it from being reported as a leftover, and refuses a list or a mapping.
  scalarText(field("mode"));
  const changed = (message: string, remedy: string) => isFirst && c.note("changed", entry.place, message, remedy);
  const port = { to: Number(to), protocol };
  if (!/^(?:|0\.0\.0\.0|::)$/.test(ip)) {
    changed(
      `port ${to} is not at ${ip}:${published || "PORT"}: it gets a free port, which only the cluster's nodes reach`,
      `reach it from your computer with: aether forward SERVICE ${to}`,
    );
    return port;
  }
  if (published.includes("-")) changed(`port ${to} gets any free port of its node`, "publish one port to fix it");
  return { ...port, host: Number(published) || undefined, isPublished: true };
}

/** "80", "53/udp" or "9000-9009". What is none of them gives a port that the blueprint refuses. */
function parseExposed(text: string): readonly Port[] {
  const [, first = 0, last = first, protocol = "tcp"] = /^(\d{1,5})(?:-(\d{1,5}))?(?:\/(\w+))?$/.exec(text) ?? [];
  return Array.from({ length: Math.min(100, Math.max(1, Number(last) - Number(first) + 1)) }, (_, at) => ({
    to: Number(first) + at,
    protocol,
  }));
}

/** The image's EXPOSE, with a well-known image's main port first. Undefined if there is none to go by. */
function listExposed(c: Conversion, service: Node): readonly Port[] | undefined {
  const main = recogniseImage(service)?.port;
  const ports = (settingsOf(c, service)?.ports ?? [])
    .flatMap(parseExposed)
    .filter(({ to, protocol }) => to > 0 && to < 65_536 && (protocol === "tcp" || protocol === "udp"))
    .filter((port, at, all) => all.findIndex(({ to, protocol }) => to === port.to && protocol === port.protocol) === at)
    .toSorted((a, b) => Number(b.to === main) - Number(a.to === main) || a.to - b.to);
  return ports.length === 0 ? undefined : ports.slice(0, entriesMax);
}

/** Those of a well-known image, or of the Dockerfile's last EXPOSE. */
function guessPorts({ computer, project }: Conversion, service: Node): readonly Port[] {
  const build = child(service, "build");
  if (build === undefined) {
    const to = recogniseImage(service)?.port;
    return to === undefined ? [] : [{ to, protocol: "tcp" }];
  }
  // A worker often has the image of a web server, with another command.
  if (["entrypoint", "command"].some((key) => child(service, key) !== undefined)) return [];
  const text = computer.readText(
    resolve(textAt(build, "context") ?? project.folder, textAt(build, "dockerfile") ?? "Dockerfile"),
  );
  const exposed = typeof text === "string" ? [...text.matchAll(/^\s*EXPOSE\s+([\d a-z/]+)$/gim)].at(-1)?.[1] : undefined;
  return exposed?.trim().toLowerCase().split(/\s+/).flatMap(parseExposed) ?? [];
}
