/** A plan's network as the installed system configures it: systemd.network(5) and systemd.netdev(5), or version 2 of netplan(5). */
import type { NetworkPlan } from "@aether/core/internal/metal/objects/addresses";

const bond = "bond0";
const linkCheckMs = 100;

type Section = readonly [name: string, ...lines: (string | false)[]];

const unitText = (...sections: readonly Section[]): string =>
  sections.map(([name, ...lines]) => [`[${name}]`, ...lines.filter((line) => line !== false), ""].join("\n")).join("\n");

/** The files for systemd-networkd, by name. NICs are matched by their permanent address, which neither a bond nor a VLAN has. */
export function networkdFiles(plan: NetworkPlan): Readonly<Record<string, string>> {
  const { cards, bondMode, vlan, mtu } = plan;
  const link: Section[] = mtu === null ? [] : [["Link", `MTUBytes=${mtu}`]];
  const carrying = (line: string): Section[] => [["Network", line, "LinkLocalAddressing=no", "IPv6AcceptRA=no"]];
  const network = (match: string, sections: readonly Section[]): string => unitText(["Match", match], ...link, ...sections);
  const untagged = vlan === null ? addressed(plan) : carrying(`VLAN=vlan${vlan}`);
  const files: Record<string, string> = {};
  for (const [at, mac] of cards.entries())
    files[`10-aether-card${at}.network`] = network(
      `PermanentMACAddress=${mac}`,
      bondMode === null ? untagged : carrying(`Bond=${bond}`),
    );
  if (bondMode !== null) {
    files["10-aether-bond.netdev"] = unitText(
      ["NetDev", `Name=${bond}`, "Kind=bond", `MACAddress=${cards[0]}`],
      ["Bond", `Mode=${bondMode}`, `MIIMonitorSec=${linkCheckMs}ms`],
    );
    files["10-aether-bond.network"] = network(`Name=${bond}`, untagged);
  }
  if (vlan !== null) {
    files["10-aether-vlan.netdev"] = unitText(["NetDev", `Name=vlan${vlan}`, "Kind=vlan"], ["VLAN", `Id=${vlan}`]);
    files["10-aether-vlan.network"] = network(`Name=vlan${vlan}`, addressed(plan));
  }
  return files;
}

/** With the MAC address as the client's id, the system gets the lease that the installer had. */
function addressed({ static: fixed, dns, search }: NetworkPlan): Section[] {
  const names = [...dns.map((server) => `DNS=${server}`), search.length > 0 && `Domains=${search.join(" ")}`];
  if (fixed !== null)
    return [
      ["Network", `Address=${fixed.address}/${fixed.prefix}`, fixed.gateway !== null && `Gateway=${fixed.gateway}`, ...names],
    ];
  return [
    ["Network", "DHCP=ipv4", ...names],
    ["DHCPv4", "ClientIdentifier=mac", "UseHostname=no", dns.length > 0 && "UseDNS=false"],
  ];
}

/** /etc/resolv.conf for a system without systemd-resolved. `leased` is the installer's own resolv.conf, which DHCP filled. */
export function resolvConf({ dns, search }: NetworkPlan, leased: string): string {
  const learned = (key: string): string[] => leased.match(new RegExp(`^${key} [\\w.: -]+$`, "gm")) ?? [];
  const servers = dns.length > 0 ? dns.map((server) => `nameserver ${server}`) : [...new Set(learned("nameserver"))];
  const domains = search.length > 0 ? [`search ${search.join(" ")}`] : learned("search").slice(0, 1);
  return [...servers, ...domains].map((line) => `${line}\n`).join("");
}

/**
 * The network configuration for cloud-init. `hasNetplan`: cloud-init hands it to netplan. cloud-init applies no network at all if a NIC with
 * `set-name` is missing (wait_for_physdevs), so with netplan the NICs of a bond get no `set-name`. cloud-init's other renderers need it:
 * older ones find a bond's NICs by name.
 */
export function netplan({ cards, bondMode, vlan, mtu, static: fixed, dns, search }: NetworkPlan, hasNetplan: boolean): object {
  const link = mtu === null ? {} : { mtu };
  const gateway = fixed?.gateway ?? null;
  const addresses = {
    ...(fixed === null ? { dhcp4: true, "dhcp-identifier": "mac" } : { addresses: [`${fixed.address}/${fixed.prefix}`] }),
    ...(fixed === null && dns.length > 0 && { "dhcp4-overrides": { "use-dns": false } }),
    // Older versions of cloud-init do not know "default".
    ...(gateway !== null && { routes: [{ to: gateway.includes(":") ? "::/0" : "0.0.0.0/0", via: gateway }] }),
    ...(dns.length + search.length > 0 && { nameservers: { addresses: dns, search } }),
  };
  const untagged = vlan === null ? addresses : { "link-local": [] };
  const names = cards.map((_, at) => `lan${at}`);
  const nic = (at: number): object => ({
    match: { macaddress: cards[at] },
    ...(!(hasNetplan && bondMode !== null) && { "set-name": names[at] }),
    ...link,
    // A bond works with one NIC missing, so the boot does not wait for each.
    ...(bondMode === null ? untagged : { optional: true }),
  });
  const parameters = { mode: bondMode, "mii-monitor-interval": linkCheckMs };
  return {
    version: 2,
    ethernets: Object.fromEntries(names.map((name, at) => [name, nic(at)])),
    ...(bondMode !== null && {
      bonds: { [bond]: { interfaces: names, macaddress: cards[0], parameters, ...link, ...untagged } },
    }),
    ...(vlan !== null && {
      vlans: { [`vlan${vlan}`]: { id: vlan, link: bondMode === null ? names[0] : bond, ...link, ...addresses } },
    }),
  };
}
