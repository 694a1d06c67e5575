/** The nftables table of a bridged machine's port (docs/internals/workloads.md). */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { Nic } from "@aether/core/internal/workloads/network/nic";
import { failureMessage, nft } from "../../tool.ts";

const ownTableSource = embed(import.meta.url, "./own-table.sh");

export interface Port {
  readonly tap: string;
  readonly dhcpTap: string;
  readonly nic: Nic;
  /** A tenant's guest sends only as itself, and hears only what is for it. */
  readonly isConfined: boolean;
}

const tableOf = ({ tap }: Port): string => `netdev aether-${tap}`;
const withoutTable = (port: Port): string => `add table ${tableOf(port)}\ndelete table ${tableOf(port)}`;

/** The kernel swaps the old rules for the new in one step. */
export const applyRules = (port: Port): Promise<string> => nft(renderRules(port));
export const deleteRules = (port: Port): Promise<string | null> => failureMessage(nft(withoutTable(port)));

/** A firewall that is reloaded may flush all tables but the guard's. */
export async function listMissingRules(ports: readonly Port[]): Promise<readonly Port[]> {
  const tables = await nft("list", "tables", "netdev");
  return ports.filter((port) => !tables.includes(tableOf(port)));
}

/** Fields of BOOTP, in bits from the UDP header's start (RFC 2131, 2). */
const bootp = { op: "@th,64,8", giaddr: "@th,256,32", chaddr: "@th,288,48" };
/** The kernel has moved a VLAN tag aside, so a rule on IP would match the packet inside it. */
const dropTagged = "ether type { 0x8100, 0x88a8 } drop";
const rarp = "0x8035";

/** Marks a frame that the port's table has let pass. */
const passed = "0xae7e";

const renderChain = (name: string, hook: string, device: string, rules: readonly string[], priority = 0): string =>
  [`chain ${name} {`, `type filter hook ${hook} device "${device}" priority ${priority};`, ...rules, "}"].join("\n");

/** A tenant's filter, in parts between which the rules for DHCP belong. `accept` is the verdict for what may pass. */
function confinement(mac: string, address: string | undefined, accept: string) {
  const ownOrNone = `{ ${["0.0.0.0", address ?? []].flat().join(", ")} }`;
  return {
    frames: [`ether saddr != ${mac} drop`, dropTagged],
    source: [`ip saddr != ${ownOrNone} drop`],
    rest: [
      "udp sport 67 drop",
      "udp dport { 67, 68 } drop",
      ...(address === undefined ? [] : [`ip saddr ${address} ${accept}`]),
      `arp hlen 6 arp plen 4 arp saddr ether ${mac} arp saddr ip ${ownOrNone} ${accept}`,
      // QEMU announces a migrated machine by RARP.
      `ether type ${rarp} ${accept}`,
      "drop",
    ],
    // A bridge floods the frames for a MAC address that it does not know.
    toGuest: [dropTagged, `ether daddr & 01:00:00:00:00:00 == 00:00:00:00:00:00 ether daddr != ${mac} drop`],
  };
}

export function renderRules(port: Port): string {
  const { tap, dhcpTap, nic, isConfined } = port;
  const isOwn = `${bootp.chaddr} 0x${nic.mac.replaceAll(":", "")}`;
  const request = `ip protocol udp udp sport 68 udp dport 67 ${bootp.op} 1 ${bootp.giaddr} 0 ${isOwn}`;
  const accept = isConfined ? `meta mark set ${passed} accept` : "accept";
  const filter = isConfined ? confinement(nic.mac, nic.address ?? nic.found?.address, accept) : undefined;
  const { frames = [], source = [], rest = [], toGuest = [] } = filter ?? {};
  const fromGuest = [
    ...frames,
    ...(nic.address === undefined ? [] : [`${request} fwd to "${dhcpTap}"`]),
    ...source,
    ...(nic.address === undefined ? [`${request} dup to "${dhcpTap}" ${accept}`] : []),
    ...rest,
  ];
  const replies = nic.address === undefined ? [`ip protocol udp udp sport 67 udp dport 68 ${isOwn} dup to "${dhcpTap}"`] : [];
  return `${withoutTable(port)}
table ${tableOf(port)} {
${renderChain("from_guest", "ingress", tap, fromGuest)}
${renderChain("to_guest", "egress", tap, [...toGuest, ...replies])}
${renderChain("from_agent", "ingress", dhcpTap, [`fwd to "${tap}"`])}
}`;
}

/**
 * Shell commands that hold a second filter for as long as a tenant's machine runs. `nft flush ruleset` spares a table that a living process
 * owns. It cannot be changed either, so it knows only a given address: while the first table is gone, a leased one sends nothing.
 */
export function guardCommands({ tap, nic, isConfined }: Port): readonly string[] {
  if (!isConfined) return [];
  const { frames, rest, toGuest } = confinement(nic.mac, nic.address, "accept");
  const table = `netdev aether-guard-${tap}`;
  const rules = `table ${table} {
flags owner;
${renderChain("from_guest", "ingress", tap, [`meta mark ${passed} meta mark set 0 accept`, ...frames, ...rest], 1)}
${renderChain("to_guest", "egress", tap, toGuest, 1)}
}`;
  return [fillScript(ownTableSource, { rules, table })];
}
