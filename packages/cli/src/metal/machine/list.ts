import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { runWithApi } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { changeLines, poll } from "../../base/context/poll.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { machinesRoute } from "./api.ts";

const age: Column<MachineShown> = {
  title: "FOR",
  cell: ({ since }) => humanDuration(Math.max(0, Date.now() - since)),
  right: true,
  spare: 3,
};
const columns: readonly Column<MachineShown>[] = [
  { title: "MACHINE", cell: ({ name }) => name },
  { title: "NODE", cell: ({ node }) => node ?? "-" },
  { title: "PHASE", cell: ({ phase, health }) => (health === "degraded" ? `${phase}, degraded` : phase) },
  age,
  { title: "CLASS", cell: (machine) => machine.class ?? "-", spare: 1 },
  { title: "POOL", cell: ({ pool }) => pool ?? "-", spare: 4 },
  { title: "SERIAL", cell: ({ identity }) => printable(identity.serial ?? "-"), spare: 5 },
  { title: "LINK", cell: ({ link }) => link, spare: 2 },
  { title: "POWER", cell: ({ power }) => power, wide: true },
  { title: "SYSTEM", cell: ({ rollout }) => rollout, wide: true },
  { title: "ADDRESS", cell: ({ address }) => printable(address ?? "-"), wide: true },
  { title: "WAITS FOR", cell: ({ waits }) => printable(waits?.for ?? ""), long: "cut" },
  { title: "UNTIL", cell: ({ waits }) => (waits?.until ? momentText(waits.until) : ""), wide: true },
  { title: "NEXT", cell: ({ waits }) => printable(waits?.next ?? ""), wide: true },
];
const hintsMax = 10;
const waitCharsMax = 44;

/** `aether machine list`. */
export const run: Run = (call, shell) => {
  const where = {
    phase: call.text("phase"),
    class: call.text("class"),
    pool: call.text("pool"),
    held: call.switched("held") ? "true" : undefined,
  };
  return runWithApi(call, shell, async (api) => {
    const read = () => allItems(api, machinesRoute, { where, stale: call.switched("stale") });
    if (call.switched("watch")) return watch(async () => (await read()).items, call, shell);
    const { index, items } = await read();
    if (call.output === "json") return shell.out(`${JSON.stringify({ index, machines: items })}\n`);
    shell.out(table(sorted(items), call, shell));
    if (items.length === 0 && Object.values(where).every((value) => value === undefined))
      shell.err(
        "note: there are no machines yet; boot one from the image of `aether image build`, or: aether machine adopt NODE\n",
      );
    const held = items.filter((machine) => machine.held);
    for (const { waits } of held.slice(0, hintsMax)) shell.err(`next: ${printable(waits?.next ?? "")}\n`);
    if (held.length > hintsMax) shell.err(`note: ${held.length} wait for you; see: aether machine list --held -o wide\n`);
  });
};

const order = new Intl.Collator("en", { numeric: true });
const sorted = (machines: readonly MachineShown[]): readonly MachineShown[] =>
  machines.toSorted((a, b) => order.compare(a.node ?? a.name, b.node ?? b.name));
const table = (machines: readonly MachineShown[], call: Invocation, shell: Shell): string =>
  call.output === "wide" ? renderTable(columns, machines, true) : renderTable(columns, machines.map(brief), false, shell.columns);

/** One long reason would push the other columns out. */
function brief(machine: MachineShown): MachineShown {
  const { waits } = machine;
  return waits === null || waits.for.length <= waitCharsMax
    ? machine
    : { ...machine, waits: { ...waits, for: `${waits.for.slice(0, waitCharsMax - 1)}…` } };
}

async function watch(read: () => Promise<readonly MachineShown[]>, call: Invocation, shell: Shell): Promise<void> {
  const lasting = columns.filter((column) => column !== age && (call.output === "wide" || column.wide !== true));
  const cellsOf = (machine: MachineShown) => lasting.map(({ cell }) => cell(machine));
  for await (const { now, before = [] } of poll(shell, read)) {
    if (shell.outIsTerminal && call.output !== "json") shell.out(clearScreen + renderScreen(sorted(now), call, shell));
    else shell.out(changeLines(before, now, cellsOf, call.output === "json"));
  }
}

/** When not all fit, those that wait for a person come first, then those on their way. */
function renderScreen(machines: readonly MachineShown[], call: Invocation, shell: Shell): string {
  const room = rowsOnScreen(shell);
  const rank = ({ held, waits }: MachineShown): number => {
    if (held) return 0;
    return waits === null ? 2 : 1;
  };
  const shown = machines.length <= room ? machines : machines.toSorted((a, b) => rank(a) - rank(b)).slice(0, room);
  const active = machines.filter(({ phase }) => phase === "active");
  const held = machines.filter((machine) => machine.held);
  const hidden = machines.length <= room ? "" : `; ${machines.length - room} not shown`;
  return `${table(shown, call, shell)}${counted(machines.length, "machine")}, ${active.length} active, ${held.length} held${hidden}\n`;
}
