/** `aether machine chassis list|show`. */
import { GroupName } from "@aether/core/internal/kernel/labels";
import { rangesText } from "@aether/core/internal/fencing/chassis/ranges";
import type { ChassisShown } from "@aether/core/internal/fencing/chassis/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { parseName } from "../../workloads/tenancy/change.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { withConnection } from "../../base/context/connection.ts";

const columns: readonly Column<ChassisShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "VENDOR", cell: ({ manager }) => manager.vendor },
  { title: "STATE", cell: ({ state }) => state },
  { title: "SLOTS", cell: ({ slots }) => String(slots.length), right: true },
  { title: "ENCLOSURE", cell: ({ manager }) => printable(manager.enclosure), wide: true },
  { title: "MANAGER", cell: ({ manager }) => printable(manager.url), long: "cut" },
];

const slotColumns: readonly Column<ChassisShown["slots"][number]>[] = [
  { title: "SLOT", cell: ({ slot }) => String(slot), right: true },
  { title: "NODE", cell: ({ nodes }) => nodes.join(",") || "-" },
  { title: "POWER", cell: ({ power }) => power },
  { title: "WANTED VLANS", cell: ({ vlans }) => rangesText(vlans).replaceAll(",", ", ") || "-", long: "wrap" },
  { title: "ADDED BY OTHERS", cell: ({ others }) => others.replaceAll(",", ", ") || "-", spare: 1 },
];

export const readChassis = (api: Api, name: string): Promise<ChassisShown> => clientOf(api).chassis.get(name);

export const list: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const answer = await clientOf(api).chassis.list();
    const table = renderTable(columns, answer.chassis, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      answer,
      answer.chassis.length === 0 ? "there is no chassis; see: aether machine chassis set --help" : table,
    );
    return exit.done;
  });

export const show: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const chassis = await readChassis(api, parseName(call, GroupName));
    const { vendor, url, user, password, enclosure, ports, fingerprint, ca } = chassis.manager;
    const facts = factLines({
      chassis: `${chassis.name} (${chassis.state})`,
      manager: printable(`${vendor} at ${url}, enclosure ${enclosure}`),
      login: printable(`${user} with ${password}`),
      trust: trustText(fingerprint, ca),
      ports: printable(ports.join(", ")) || "none",
    });
    printResult(call, shell, chassis, [facts, slotTable(chassis, shell), ...formatFaults(chassis)].filter(Boolean).join("\n"));
    return exit.done;
  });

export const slotTable = ({ slots }: ChassisShown, shell: Shell): string =>
  slots.length === 0 ? "" : renderTable(slotColumns, slots, false, shell.columns).trimEnd();

export function formatFaults(chassis: ChassisShown): readonly string[] {
  const ofSlots = [...Map.groupBy(chassis.slots, ({ fault }) => fault)].flatMap(([fault, slots]) =>
    fault === null ? [] : `slot ${rangesText(slots.map(({ slot }) => slot))}: ${fault}`,
  );
  return (chassis.fault === null ? ofSlots : [chassis.fault]).map(printable);
}

function trustText(fingerprint: string | undefined, ca: string | undefined): string {
  if (fingerprint !== undefined) return "a pinned certificate";
  return ca === undefined ? "the system's authorities" : "its own authority";
}
