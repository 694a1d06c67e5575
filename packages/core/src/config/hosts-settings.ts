/** The inventory of provider `hosts`: what `[[hosts]]` says, with defaults filled in, and its form in the log. */
import { parseAddress } from "../kernel/address.ts";
import { withPort, hosts } from "./hosts-section.ts";
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";

export interface Host {
  readonly name: string;
  /** "host:port" for the operator's computer. */
  readonly address: string;
  /** "host:port" that its node advertises. */
  readonly peerAddress: string;
  /** A destination of ssh; null where nobody may log in. */
  readonly login: string | null;
  readonly zone: string | null;
  /** From an advertised "host:port" to the one that this host dials instead. */
  readonly routes: Readonly<Record<string, string>>;
  /** A path on the operator's computer. */
  readonly bundle: string | null;
  readonly powerCommand: string | null;
  /** The path of a device. */
  readonly dataDisk?: string;
}

export interface HostsSettings {
  /** In the file's order. */
  readonly inventory: readonly Host[];
  /** Where every daemon listens; NAT may show it under another port. */
  readonly nodePort: number;
  /** For hosts without a login. */
  readonly bundleUrl: string | null;
}

/** Fills in the defaults of an entry that the Schema has accepted. */
export function toHost(entry: typeof hosts.Type, nodePort: number): Host {
  const whole = (text: unknown): string => withPort(String(text), nodePort) ?? "";
  const address = whole(entry.address);
  return {
    name: entry.name ?? entry.address,
    address,
    peerAddress: whole(entry.peer_address ?? entry.address),
    login: entry.login === "none" ? null : (entry.login ?? parseAddress(address)?.host ?? null),
    zone: entry.zone ?? null,
    routes: Object.fromEntries(Object.entries(entry.routes ?? {}).map((pair) => pair.map(whole))),
    bundle: entry.bundle ?? null,
    powerCommand: entry.power_command ?? null,
    ...(entry.data_disk !== undefined && { dataDisk: entry.data_disk }),
  };
}

type Stored = Readonly<Record<string, string | readonly string[] | null>>;
const via = " via ";

/** Keys "HOST.KEY", which are compared like those of any section. A command keeps its references: they may name a password. */
export function storedHosts({ inventory }: HostsSettings, references: Readonly<Record<string, string>>): Stored {
  const entries = inventory.flatMap((host, at) => {
    const routes = Object.entries(host.routes).map((pair) => pair.join(via));
    const keys: Stored = {
      address: host.address,
      login: host.login ?? "none",
      zone: host.zone,
      peer_address: host.peerAddress,
      routes: routes.length === 0 ? null : routes.toSorted(),
      bundle: host.bundle,
      ...(host.dataDisk !== undefined && { data_disk: host.dataDisk }),
      power_command: references[`hosts.${at}.power_command`] ?? host.powerCommand,
    };
    return Object.entries(keys).map(([key, value]) => [`${host.name}.${key}`, value]);
  });
  return Object.fromEntries(entries);
}

/** What {@link storedHosts} wrote into a configuration; nothing for other providers. */
export const hostsIn = (configuration: unknown): Stored => (configuration as { readonly hosts?: Stored } | null)?.hosts ?? {};

/** The routes of the host that advertises this address; null when the configuration has no such host. */
export function routesIn(configuration: unknown, advertise: string): Host["routes"] | null {
  const stored = hostsIn(configuration);
  const own = findPeerAddressKey(stored, advertise);
  if (own === undefined) return null;
  const pairs = [stored[own.replace(/peer_address$/, "routes")] ?? []].flat().map((route: unknown) => String(route).split(via));
  return Object.fromEntries(pairs.filter((pair) => pair.length === 2 && pair.every((one) => withPort(one, 1) === one)));
}

/** Only for provider hosts, whose stored configuration always has the port. */
export const nodePortIn = (configuration: unknown): number =>
  Number((configuration as { readonly cloud?: { readonly node_port?: unknown } } | null)?.cloud?.node_port);

const hostOfKey = (key: string): string => key.slice(0, key.lastIndexOf("."));
const decodeEntry = Schema.decodeUnknownOption(hosts);

/** The entries of `[[hosts]]` from which {@link storedHosts} would write this configuration. One that no file could have is left out. */
export function hostEntriesIn(configuration: unknown): readonly (typeof hosts.Type)[] {
  const byName = Map.groupBy(Object.entries(hostsIn(configuration)), ([key]) => hostOfKey(key));
  return [...byName].flatMap(([name, pairs]) => {
    const {
      address,
      peer_address: peerAddress,
      routes,
      ...others
    } = Object.fromEntries(pairs.map(([key, value]) => [key.slice(name.length + 1), value]));
    const entry = {
      ...(withPort(name, nodePortIn(configuration)) === address ? { address: name } : { name, address }),
      ...(peerAddress !== address && { peer_address: peerAddress }),
      ...others,
      ...(routes !== undefined && { routes: routesIn(configuration, String(peerAddress)) }),
    };
    return Option.toArray(decodeEntry(entry));
  });
}

/** Where operators reach the host that advertises this address; undefined when the configuration has no such host. */
export function operatorAddressIn(configuration: unknown, advertise: string): string | undefined {
  const stored = hostsIn(configuration);
  const own = findPeerAddressKey(stored, advertise);
  return own === undefined ? undefined : stored[`${hostOfKey(own)}.address`]?.toString();
}

const findPeerAddressKey = (stored: Stored, advertise: string): string | undefined =>
  Object.keys(stored).find((key) => key.endsWith(".peer_address") && stored[key] === advertise);

/** The configuration with this host's name, addresses and login. The other keys of the entry `formerName` stay, if there is one. */
export function withStoredHost(configuration: unknown, formerName: string, { name, address, login, peerAddress }: Host): unknown {
  const renamed = Object.entries(hostsIn(configuration)).map(([key, value]) => [
    hostOfKey(key) === formerName ? name + key.slice(formerName.length) : key,
    value,
  ]);
  const keys = { [`${name}.address`]: address, [`${name}.login`]: login ?? "none", [`${name}.peer_address`]: peerAddress };
  return { ...(configuration as object), hosts: { ...Object.fromEntries(renamed), ...keys } };
}
