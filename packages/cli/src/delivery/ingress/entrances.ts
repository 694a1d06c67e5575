/** What the `aether ingress` commands share. */
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { describeAddressChange } from "@aether/core/internal/delivery/ingress/address-change";
import { findingColumn } from "../../base/placement/text.ts";

export const noEntrance = "no node is an entrance; to make one: aether ingress open NODE";

export const readEntrances = (api: Api) => clientOf(api).entrances.list();

const columns: readonly Column<EntranceShown>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "STATE", cell: ({ state }) => state },
  { title: "PROXY", cell: ({ proxy }) => proxy ?? "-" },
  { title: "URL", cell: ({ url }) => url ?? "-" },
  { title: "HTTPS", cell: ({ settings }) => String(settings.httpsPort), right: true },
  { title: "VIRTUAL", cell: ({ settings }) => settings.virtual?.address ?? "-", spare: 1 },
  { title: "BALANCERS", cell: ({ settings }) => settings.loadBalancers?.join(",") ?? "-", wide: true },
  { title: "TRUSTS", cell: ({ settings }) => settings.trustedProxies?.join(",") || "-", wide: true },
  { title: "LISTENS", cell: ({ settings, ipv6 }) => (ipv6 ? `${settings.address},::` : settings.address), wide: true },
];

export function entranceTable(entrances: readonly EntranceShown[], call: Invocation, shell: Shell): string {
  const finding = findingColumn(entrances.filter(({ state }) => state === "serving"));
  const table = renderTable([...columns, finding], entrances, call.output === "wide", shell.columns).trimEnd();
  const balancerHost = entrances[0]?.balancerHost;
  return balancerHost === undefined ? table : `${table}\nload balancer: ${printable(balancerHost)}; point your DNS records at it`;
}

/** For so long, lists remind of a changed address. */
const addressReminderMs = 7 * 86_400_000;

export function warnOf(entrances: readonly EntranceShown[], shell: Shell): void {
  for (const { node, message } of entrances) if (message !== "") shell.err(`warning: ${node}: ${printable(message)}\n`);
  for (const { node, addressChange } of entrances) {
    if (addressChange === undefined || Date.now() - addressChange.at > addressReminderMs) continue;
    const remedy = "[cloud] create_load_balancer = true gives an address that stays";
    shell.err(`warning: ${describeAddressChange(node, addressChange)}; ${remedy}\n`);
  }
}
