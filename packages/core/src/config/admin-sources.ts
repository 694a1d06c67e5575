/**
 * `[network] admin_from`: who reaches ssh and the API (docs/guides/cluster/admin-from.md). In a cloud, Aether's firewall limits both.
 * On hosts the agents filter ssh. Where members call each other at public addresses, no firewall can know a joining member's address. There
 * the API's port stays open, and each member refuses persons by their address.
 * All `configuration` arguments are as `redactConfiguration` writes them.
 */
import { isLoopback } from "../kernel/address.ts";
import { isCloud, type Provider } from "../kernel/grammar.ts";
import { isInSubnet, parseIp, parseIpOrSubnet } from "../kernel/ip.ts";
import { createdResourcesIn, namesFirewall } from "./created-resources.ts";
import { memberRolesIn } from "./member-roles.ts";
import { networkSectionIn } from "./network-settings.ts";

interface Stored {
  readonly cloud?: { readonly provider?: Provider; readonly create_firewall?: boolean };
  readonly hetzner?: { readonly network?: string };
}

const sectionsOf = (configuration: unknown): Stored => configuration ?? {};
const providerIn = (configuration: unknown): Provider => sectionsOf(configuration).cloud?.provider ?? "local";

/** Undefined if everybody reaches them. */
export function adminSourcesIn(configuration: unknown): readonly string[] | undefined {
  const sources = networkSectionIn(configuration).admin_from;
  return sources?.includes("0.0.0.0/0") === true && sources.includes("::/0") ? undefined : sources;
}

export function withAdminSources(configuration: unknown, sources: readonly string[] | undefined): unknown {
  return { ...sectionsOf(configuration), network: { ...networkSectionIn(configuration), admin_from: sources } };
}

/** Whoever calls over loopback has logged in to the machine. A link-local address comes with its interface, as in "fe80::1%eth0". */
export function isAdminAddress(address: string, sources: readonly string[]): boolean {
  const ip = parseIp(address.replace(/%.*/, ""));
  return (
    isLoopback(address) || sources.flatMap((source) => parseIpOrSubnet(source) ?? []).some((subnet) => isInSubnet(ip, subnet))
  );
}

/** Whether the nodes reach each other at private addresses, which Aether's firewall admits at every port. */
export function hasPrivateAddresses(configuration: unknown): boolean {
  const provider = providerIn(configuration);
  return isCloud(provider) && (provider !== "hetzner" || sectionsOf(configuration).hetzner?.network !== undefined);
}

/** Why nothing could limit ssh in this cluster, or null. `isNew`: bootstrap may not have created its firewall yet. */
export function findAdminSourcesObstacle(configuration: unknown, isNew: boolean): { message: string; hint: string } | null {
  if (adminSourcesIn(configuration) === undefined) return null;
  const provider = providerIn(configuration);
  const without = isNew ? "remove admin_from" : 'write admin_from = ["0.0.0.0/0", "::/0"]';
  if (provider === "hosts" && !memberRolesIn(configuration).agents) {
    const message = "admin_from needs the members' agents, which filter ssh on their hosts";
    return { message, hint: `set [members] agents = true; or ${without}, and limit the ports in the hosts' own firewall` };
  }
  const getsFirewall = isNew && sectionsOf(configuration).cloud?.create_firewall !== false;
  const hasFirewall = getsFirewall || createdResourcesIn(configuration)?.firewall !== undefined;
  if (!isCloud(provider) || (hasFirewall && !namesFirewall(configuration))) return null;
  const message = "admin_from needs the firewall that Aether creates, and the machines have another, or none";
  return { message, hint: `${without}, and limit port 22 and node_port in your own firewall` };
}
