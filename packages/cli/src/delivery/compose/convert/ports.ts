/** A service's ports. In Compose every port is open to the other services; here a service is reached only at those that it declares. */
import { resolve } from "node:path";
import { child, entriesOf, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import type { Conversion, Table, Take } from "./conversion.ts";
import { recogniseImage } from "./known-images.ts";

interface Port {
  readonly to: number;
  readonly protocol: string;
  readonly host?: number | undefined;
  /** Compose opens it to everybody. */
  readonly isPublished?: true;
}

/** The texts in which a service may name others: its variables, its command, and the single files that it is given. */
export function readMentions({ computer, project }: Conversion, service: Node): string {
  const configs = itemsOf(child(service, "configs")).map((one) =>
    child(child(project.root, "configs"), textAt(one, "source") ?? ""),
  );
  const binds = itemsOf(child(service, "volumes")).filter((one) => textAt(one, "type") === "bind");
  const paths = [...configs.map((one) => textAt(one, "file")), ...binds.map((one) => textAt(one, "source"))];
  return [
    ...[...entriesOf(child(service, "environment"))].map(([name, value]) => `${name}=${scalarText(value) ?? ""}`),
    ...["entrypoint", "command"].map((key) => textsOf(child(service, key)).join(" ")),
    ...configs.map((one) => textAt(one, "content")),
    ...paths.map((path) => path && computer.readText(path)),
  ]
    .filter((text) => typeof text === "string")
    .join("\n");
}

const escaped = (name: string): string => name.replaceAll(/[^\w-]/g, "\\$&");

/** `db:5432` and `http://web`. In `postgres:1234@db` the number is a password. */
export const mentionedPorts = (name: string, text: string): readonly number[] =>
  [...text.matchAll(new RegExp(`(?<![\\w.-])${escaped(name)}:(\\d{2,5})(?![\\w@.-])|http://${escaped(name)}(?![\\w.:-])`, "g"))]
    .map(([, port = 80]) => Number(port))
    .filter((port) => port <= 65_535);

/** Whether the text has the name where a host stands. */
export const mentionsHost = (name: string, text: string): boolean =>
  mentionedPorts(name, text).length > 0 ||
  new RegExp(`(?://|@|(?:HOST|HOSTNAME|SERVER|ADDR|ADDRESS)S?=)${escaped(name)}(?![\\w.:@-])`, "i").test(text);

/** `mentioned`: the ports at which the project's services name this one. */
export function convertPorts(c: Conversion, take: Take, service: Node, mentioned: readonly number[]) {
  const mode = take("network_mode");
  const isOnHost = scalarText(mode) === "host";
  if (mode !== undefined && !/^(?:bridge|default|host)$/.test(scalarText(mode) ?? ""))
    c.note(
      "refused",
      mode.place,
      `${mode.place.key} cannot be carried over`,
      "each container has a network of its own; remove it",
    );
  const ports = itemsOf(take("ports")).map((entry) => readPublished(c, entry));
  const isNew = ({ to, protocol }: Port): boolean => !ports.some((port) => port.to === to && port.protocol === protocol);
  for (const port of textsOf(take("expose")).flatMap(parseExposed))
    if (isNew(port)) ports.push(isOnHost ? { ...port, host: port.to, isPublished: true } : port);
  const named = mentioned.filter((to) => ports.every((port) => port.to !== to)).map((to) => ({ to, protocol: "tcp" }));
  for (const port of ports.length + named.length > 0 ? named : guessPorts(c, service)) {
    if (!isNew(port)) continue;
    ports.push(port);
    c.note("assumed", service.place, `${service.place.key} listens on port ${port.to}`, "if not, name its ports in expose");
  }
  // The entrances have port 80, and a route without `to` leads to the first port. So does the check of a service that has none of its own.
  const routed = ports.find(({ host, protocol }) => host === 80 && protocol === "tcp");
  const ordered = ports.toSorted((a, b) => Number(b === routed) - Number(a === routed));
  const tables = ordered.map((port, at): Table => {
    const protocol = port === routed ? "http" : port.protocol;
    const isRepeated = ordered
      .slice(0, at)
      .some((other) => other !== routed && other.to === port.to && other.protocol === protocol);
    return {
      name: `${protocol}-${port.to}${isRepeated ? `-${at}` : ""}`,
      protocol,
      to: port.to,
      ...(port === routed ? { private: true } : convertAccess(port)),
    };
  });
  return { ports: tables, routes: routed && [{ path: "/" }] };
}

/** A published port stays public, also in a cluster whose free ports are private. */
function convertAccess({ host, isPublished }: Port): Table {
  if (isPublished !== true) return { private: true };
  return host === undefined ? { private: false } : { host };
}

function readPublished(c: Conversion, entry: Node): Port {
  const field = c.open(entry, "port");
  const to = scalarText(field("target"));
  const published = scalarText(field("published")) ?? "";
  const ip = scalarText(field("host_ip")) ?? "";
  const protocol = scalarText(field("protocol")) ?? "tcp";
  // The mode has no effect. Reading it keeps it from being reported as a leftover, and refuses a list or a mapping.
  scalarText(field("mode"));
  const changed = (message: string, remedy: string) => c.note("changed", entry.place, message, remedy);
  const port = { to: Number(to), protocol };
  if (!/^(?:|0\.0\.0\.0|::)$/.test(ip)) {
    changed(
      `port ${to} is not at ${ip}:${published || "PORT"}: it gets a free port, which only the cluster's nodes reach`,
      "see its address with: aether workload list",
    );
    return port;
  }
  if (published.includes("-")) changed(`port ${to} gets any free port of its node`, "publish one port to fix it");
  const host = Number(published) || undefined;
  if (host === 80 && protocol === "tcp")
    changed("port 80 becomes a route: the entrances send it all HTTP that no other route takes", "see: aether ingress list");
  if (host === 443 && protocol === "tcp")
    changed(
      "port 443 needs a node that is no entrance",
      "or let the entrances do TLS: x-aether: {routes: [{host: NAME, tls: acme}]}",
    );
  return { ...port, host, isPublished: true };
}

/** "80", "53/udp" or "9000-9009". What is none of them gives a port that the blueprint refuses. */
function parseExposed(text: string): readonly Port[] {
  const [, first = 0, last = first, protocol = "tcp"] = /^(\d{1,5})(?:-(\d{1,5}))?(?:\/(\w+))?$/.exec(text) ?? [];
  return Array.from({ length: Math.min(100, Math.max(1, Number(last) - Number(first) + 1)) }, (_, at) => ({
    to: Number(first) + at,
    protocol,
  }));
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
