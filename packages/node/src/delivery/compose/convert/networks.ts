/** Which networks a service is on, and how it looks up other names. `key` is a service's name in the Compose file. */
import { parseIp } from "@aether/core/internal/kernel/ip";
import { defaultNetwork } from "@aether/core/internal/workloads/spec/container-networks";
import type { Project } from "../read/project.ts";
import { child, entriesOf, isTable, isTrue, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";
import { hasHostNetwork } from "./host-access.ts";
import { serviceName } from "./names.ts";
import { findNetworkOwner } from "./shared-network.ts";

/** By their keys in the Compose file. */
export function networksOf(project: Project, key: string): readonly string[] {
  const service = project.services.get(findNetworkOwner(project, project.services.get(key)) ?? key);
  if (textAt(service, "network_mode") === "none") return [];
  const listed = [...entriesOf(child(service, "networks")).keys()];
  return listed.length > 0 ? listed : [defaultNetwork];
}

/** Docker gives such a service no way out, and publishes none of its ports. */
export const isInternal = (project: Project, key: string): boolean =>
  textAt(project.services.get(key), "network_mode") !== "host" &&
  networksOf(project, key).every((name) => isTrue(child(child(child(project.root, "networks"), name), "internal")));

/** Takes the `networks` at the top of the file. */
export function checkNetworks(c: Conversion, networks: Node | undefined): void {
  for (const [name, network] of entriesOf(networks)) {
    const field = c.open(network, "network");
    for (const key of ["name", "internal", "attachable"]) field(key);
    if (textAt(network, "driver") === "bridge") field("driver");
    const external = field("external");
    if (external !== undefined && (isTable(external) || isTrue(external)))
      c.note(
        "changed",
        external.place,
        `the network ${name} joins only this project's services`,
        "to reach a service of another project, add it to x-aether: {uses: [PROJECT/SERVICE]}",
      );
  }
}

/** `mentions`: see `readMentions`. */
export function convertNetworks(c: Conversion, key: string, service: Node, mentions: string): Table {
  const take = c.open(service, "service");
  if (hasHostNetwork(c, service)) return convertLookups(c, take);
  const owner = findNetworkOwner(c.project, service);
  if (owner !== undefined) {
    const networks = networksOf(c.project, key).map((name) => nameOf(c.project, name));
    return { network_of: serviceName(c.project, owner), networks, ...convertLookups(c, take) };
  }
  checkMode(c, take("network_mode"));
  noteFixedAddresses(c, key, service, mentions);
  const isClosed = isInternal(c.project, key);
  const canClose = c.network?.isEnforcing !== false;
  if (isClosed && !canClose)
    c.note(
      "changed",
      service.place,
      `${key} reaches the internet, since only the private network can close its networks`,
      "a local cluster has none; on others see: aether network --help",
    );
  return {
    networks: networksOf(c.project, key).map((name) => nameOf(c.project, name)),
    internet: isClosed && canClose ? false : undefined,
    ...convertLookups(c, take),
  };
}

/** A name that has to be changed gets its place in the file, so that `a_b` and `a-b` stay two networks. */
function nameOf(project: Project, key: string): string {
  const plain = (name: string): string =>
    name
      .toLowerCase()
      .replaceAll(/[^a-z0-9]+/g, "-")
      .replace(/^-/, "")
      .slice(0, 58) || "net";
  const all = [defaultNetwork, ...entriesOf(child(project.root, "networks")).keys()];
  const isShared = all.some((other) => other !== key && plain(other) === plain(key));
  return isShared && plain(key) !== key ? `${plain(key)}-${all.indexOf(key)}` : plain(key);
}

function checkMode(c: Conversion, mode: Node | undefined): void {
  const [kind = "", other] = (scalarText(mode) ?? "default").split(":");
  if (mode === undefined || ["bridge", "default", "host", "none"].includes(kind)) return;
  const remedy =
    other === undefined
      ? "remove it, and name the network in networks"
      : `write service:${other}; that must be a service of this project`;
  c.note("refused", mode.place, `${mode.place.key} cannot be carried over`, remedy);
}

/** The service that has each `ipv4_address` and `ipv6_address`. */
function listFixedAddresses({ services }: Project): ReadonlyMap<string, string> {
  const entries = [...services].flatMap(([key, service]) =>
    [...entriesOf(child(service, "networks")).values()]
      .flatMap((network) => ["ipv4_address", "ipv6_address"].flatMap((field) => textAt(network, field) ?? []))
      .map((address) => [address, key] as const),
  );
  return new Map(entries);
}

function noteFixedAddresses(c: Conversion, key: string, { place }: Node, mentions: string): void {
  const named = new Set(mentions.match(/\b\d+(?:\.\d+){3}\b/g));
  for (const [address, owner] of listFixedAddresses(c.project))
    if (named.has(address))
      c.note("changed", place, `${key} names ${address}, which ${owner} does not get`, `write ${owner} in its place`);
  if (named.has("127.0.0.11") && c.network?.isEnforcing === false)
    c.note(
      "changed",
      place,
      `${key} names Docker's DNS server 127.0.0.11`,
      "let it ask the first server of its /etc/resolv.conf",
    );
}

/** `dns` and `extra_hosts`. */
function convertLookups(c: Conversion, take: Take): Table {
  const fixed = listFixedAddresses(c.project);
  const isUsable = (address: string, { place }: Node): boolean => {
    if (address !== "node" && parseIp(address) == null) {
      c.note("changed", place, `"${address}" is left out of ${place.key}`, "write an IP address");
      return false;
    }
    const owner = fixed.get(address);
    if (owner !== undefined)
      c.note(
        "changed",
        place,
        `${address} is left out of ${place.key}, since ${owner} does not get it`,
        `others find ${owner} by name`,
      );
    return owner === undefined;
  };
  const dns = take("dns");
  const extra = take("extra_hosts");
  const servers = dns === undefined ? [] : textsOf(dns).filter((address) => isUsable(address, dns));
  const hosts =
    extra === undefined ? [] : readExtraHosts(extra).filter(([name, at]) => name !== "localhost" && isUsable(at, extra));
  if (extra !== undefined && hosts.some(([, address]) => address === "node"))
    c.note(
      "changed",
      extra.place,
      "host-gateway is the node's address, where the private network lets it reach only published ports",
      "run what it needs there as a service",
    );
  // The C library asks no more than three.
  return { nameservers: unlessEmpty(servers.slice(0, 3)), extra_hosts: unlessEmpty(Object.fromEntries(hosts)) };
}

/** A mapping, or a list of `NAME=ADDRESS` and `NAME:ADDRESS`. */
function readExtraHosts(node: Node): readonly (readonly [name: string, address: string])[] {
  const pairs = isTable(node)
    ? Array.from(entriesOf(node), ([name, addresses]) => [name, textsOf(addresses)[0]])
    : textsOf(node).map((text) => /^([^:=]*)[:=]?(.*)$/s.exec(text)?.slice(1) ?? []);
  return pairs.map(([name = "", address = ""]) => [
    name,
    address === "host-gateway" ? "node" : address.replace(/^\[(.*)\]$/, "$1"),
  ]);
}
