/** `aether machine inventory` and `inspect`. */
import { changeText, contentText } from "@aether/core/internal/metal/hardware/changes";
import { diskIds } from "@aether/core/internal/metal/hardware/identity";
import type { Disk, Nic } from "@aether/core/internal/metal/hardware/inventory";
import type { InventoryShown } from "@aether/core/internal/metal/machine/shapes";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { waitOutOutage } from "../../fencing/fence/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { withMachine } from "./api.ts";
import { Timeline } from "./timeline.ts";

const cell = (text: string | undefined): string => printable(text || "-");
const words = (...parts: readonly string[]): string => parts.filter((part) => part !== "").join(" ");

function diskKind({ bootMedium, removable, rotational }: Disk): string {
  if (bootMedium) return "boot medium";
  if (removable) return "removable";
  return rotational ? "hdd" : "ssd";
}

function linkText({ carrier, speedMbps }: Nic): string {
  if (!carrier) return "down";
  return speedMbps === null ? "up" : `${speedMbps} Mb/s`;
}

const diskColumns: readonly Column<Disk>[] = [
  { title: "DISK", cell: ({ name }) => cell(name) },
  { title: "SIZE", cell: ({ bytes }) => bytesText(bytes), right: true },
  { title: "KIND", cell: (disk) => cell(words(disk.transport, diskKind(disk))) },
  { title: "MODEL", cell: ({ vendor, model }) => cell(words(vendor, model)), spare: 1 },
  { title: "ID", cell: (disk) => cell(diskIds(disk)[0]) },
  { title: "CONTENT", cell: (disk) => cell(contentText(disk)), long: "wrap" },
];
const nicColumns: readonly Column<Nic>[] = [
  { title: "NIC", cell: ({ name }) => cell(name) },
  { title: "MAC", cell: ({ mac }) => mac },
  { title: "LINK", cell: linkText },
  { title: "DRIVER", cell: ({ driver }) => cell(driver), spare: 1 },
  { title: "SWITCH PORT", cell: ({ lldp }) => cell(lldp ? words(lldp.systemName || lldp.chassisId, lldp.portId) : "") },
  { title: "ADDRESSES", cell: ({ addresses }) => cell(addresses.join(" ")), long: "wrap" },
];

export function inventoryText({ machine, version, at, source, facts, against, changes }: InventoryShown, room: number): string {
  const { dmi, cpu, firmware, identity } = facts;
  const head = factLines({
    machine,
    inventory: `version ${version}, from the ${source} at ${momentText(at)}`,
    product: words(dmi.vendor, dmi.product),
    serial: identity.serial ?? "",
    uuid: identity.uuid ?? "",
    cpu: `${cpu.count} x ${words(cpu.model, `(${cpu.architecture})`)}`,
    memory: bytesText(facts.memoryBytes),
    firmware: words(
      firmware.mode,
      firmware.secureBoot ? "with Secure Boot," : "",
      firmware.vendor,
      firmware.version,
      firmware.date,
    ),
  });
  const lines = changes.map((change) => `  ${change.hardware ? "!" : " "} ${printable(changeText(change))}\n`).join("");
  const comparison =
    changes.length === 0 ? `no change against version ${against}` : `against version ${against} (! is hardware):\n${lines}`;
  const diff = against === null ? [] : comparison;
  return [head, renderTable(diskColumns, facts.disks, false, room), renderTable(nicColumns, facts.nics, false, room), diff]
    .flat()
    .join("\n")
    .trimEnd();
}

async function show(
  api: Api,
  name: string,
  query: Record<string, number | undefined>,
  call: Invocation,
  shell: Shell,
): Promise<void> {
  const shown = await clientOf(api).machines.inventory(name, { query });
  printResult(call, shell, shown, inventoryText(shown, shell.columns));
}

export const inventory: Run = (call, shell) => {
  const query = { version: call.integer("version"), against: call.integer("against") };
  if (Object.values(query).some((version) => (version ?? 1) < 1))
    throw usage("versions count from 1", "see: aether machine inventory --help");
  return withMachine(call, shell, (api, { name }) => show(api, name, query, call, shell));
};

export const inspect: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name, link, inventory: before }) => {
    const { index } = await clientOf(api).machines.inspect(name, once());
    if (call.switched("detach")) return printResult(call, shell, { name, index }, `${name} is asked to read its hardware`);
    const timeline = new Timeline(name, index);
    const probe = async (): Promise<Probed<null>> =>
      (await timeline.readNewEntries(api)).some(({ events }) =>
        events.some(({ type }) => type === "MachineFactsRecorded" || type === "MachineSystemReported"),
      )
        ? { ready: null }
        : { waiting: `no facts yet; its link is ${link}` };
    const waiting = {
      what: `${name} has sent its facts`,
      everyMs: 200,
      hint: `the request stands; its last facts: aether machine inventory ${name}`,
    };
    await waitFor({ ...waiting, withinMs: call.duration("timeout") ?? 120_000 }, () => probe().catch(waitOutOutage));
    await show(api, name, { against: before?.version }, call, shell);
  });
