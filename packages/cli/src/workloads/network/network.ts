/** `aether workload network set|list|show|remove`. */
import { VmNetwork } from "@aether/core/internal/workloads/network/events";
import type { NetworkShown, NetworkSummary } from "@aether/core/internal/workloads/network/routes";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { conditional, orNew, orNone, parseList, parseName, parseNumber, withFlags, type FieldFlags } from "../tenancy/change.ts";
import { formatNics } from "../workload/nic-text.ts";
import { factLines } from "../workload/spec-text.ts";
import { withWorkloads } from "../workload/with-workloads.ts";

function parseRange(text: string): VmNetwork["range"] {
  const [from, to, ...rest] = text.split("-");
  if (from !== undefined && to !== undefined && rest.length === 0) return { from, to };
  throw usage(`--range: ${JSON.stringify(text)} is no range`, "for example: --range 192.168.1.100-192.168.1.149");
}

const flags: FieldFlags<VmNetwork> = {
  interface: ["interface", orNone(String)],
  vlan: ["vlan", orNone(parseNumber)],
  subnet: ["subnet", String],
  range: ["range", orNone(parseRange)],
  gateway: ["gateway", orNone(String)],
  dns: ["dns", orNone(parseList)],
};

export const set: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = parseName(call, Name);
    const before = await readNetwork(api, name).catch(orNew);
    const body = withFlags(call, before?.settings ?? { subnet: "" }, VmNetwork.fields, flags);
    if (body.subnet === "") throw usage("a new network needs its subnet", "for example: --subnet 192.168.1.0/24");
    const { changed } = await clientOf(api).vmNetworks.set(name, { ...conditional(call, before), body });
    const network = await readNetwork(api, name);
    printResult(call, shell, { ...network, changed }, formatNetwork(network, shell));
    if (body.range !== undefined && body.gateway === undefined)
      shell.err("note: without --gateway, machines with an address from the range reach only this subnet\n");
    return exit.done;
  });

const formatRange = ({ range }: VmNetwork): string => (range === undefined ? "the site's DHCP" : `${range.from}-${range.to}`);

const columns: readonly Column<NetworkSummary>[] = [
  { title: "NAME", cell: ({ name }) => name, long: "cut" },
  { title: "INTERFACE", cell: ({ settings }) => settings.interface ?? "(uplink)", spare: 2 },
  { title: "VLAN", cell: ({ settings }) => String(settings.vlan ?? "-"), right: true },
  { title: "SUBNET", cell: ({ settings }) => settings.subnet },
  { title: "ADDRESSES", cell: ({ settings }) => formatRange(settings), spare: 1 },
  { title: "INSTANCES", cell: ({ instances }) => String(instances), right: true },
];

export const list: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const listed = await clientOf(api).vmNetworks.list();
    const table = renderTable(columns, listed.networks, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      listed,
      listed.networks.length === 0 ? "there are no networks; see: aether workload network set --help" : table,
    );
    return exit.done;
  });

export const show: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const network = await readNetwork(api, parseName(call, Name));
    printResult(call, shell, network, formatNetwork(network, shell));
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const network = await readNetwork(api, parseName(call, Name));
    // With instances the cluster refuses, so there is nothing to confirm.
    if (network.instances === 0) await confirm(shell, `this removes network ${network.name}`, call.switched("yes"));
    const { index } = await clientOf(api).vmNetworks.remove(network.name, conditional(call, network));
    printResult(call, shell, { name: network.name, index }, `network ${network.name} is removed`);
    return exit.done;
  });

const readNetwork = (api: Api, name: string): Promise<NetworkShown> => clientOf(api).vmNetworks.get(name);

function formatNetwork({ name, version, settings, nics }: NetworkShown, shell: Shell): string {
  const facts = factLines({
    network: `${name} (version ${version})`,
    interface: settings.interface ?? "each node's AETHER_UPLINK",
    vlan: String(settings.vlan ?? "untagged"),
    subnet: settings.subnet,
    addresses: formatRange(settings),
    gateway: settings.gateway ?? "",
    dns: settings.dns?.join(", ") ?? "",
  });
  return `${facts}\n${formatNics(nics, shell)}`.trimEnd();
}
