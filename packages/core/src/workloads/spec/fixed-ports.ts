/** The ports that a template must have on its node. A range is one key, however many ports it has. Agents load this file. */
import type { Template } from "./spec.ts";

type Port = Template["ports"][number];

/** Above it, only the private network can publish a range: an engine takes a socket for each port, and Docker a process. */
export const enginePortsMax = 256;

export interface PortRange {
  readonly protocol: "tcp" | "udp";
  readonly first: number;
  readonly last: number;
}

/** "80/tcp" or "10000-20000/udp". Undefined if the node picks the port. */
export function fixedPortKey({ host, through, protocol }: Port): string | undefined {
  if (host === undefined) return undefined;
  return `${host}${through === undefined ? "" : `-${through}`}/${protocol === "udp" ? "udp" : "tcp"}`;
}

export const fixedPortKeys = (ports: Template["ports"]): readonly string[] => ports.flatMap((port) => fixedPortKey(port) ?? []);

export function parsePortKey(key: string): PortRange {
  const [numbers = "", protocol] = key.split("/");
  const [first = 0, last = first] = numbers.split("-").map(Number);
  return { protocol: protocol === "udp" ? "udp" : "tcp", first, last };
}

export function portsOverlap(key: string, otherKey: string): boolean {
  const one = parsePortKey(key);
  const other = parsePortKey(otherKey);
  return one.protocol === other.protocol && one.first <= other.last && other.first <= one.last;
}

export const listPortRanges = (ports: Template["ports"]): readonly PortRange[] =>
  fixedPortKeys(ports.filter(({ through }) => through !== undefined)).map(parsePortKey);

export const hasLargeRange = (ports: Template["ports"]): boolean =>
  listPortRanges(ports).some(({ first, last }) => last - first >= enginePortsMax);
