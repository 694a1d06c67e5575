/** An operation for people: a bar for each wave, the nodes that matter now, and what it waits for. Its height does not grow with the nodes. */
import type {
  OperationAnswer,
  OperationSummary,
  TargetAnswer,
  TargetSummary,
} from "@aether/core/internal/maintenance/operation/routes";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Color, Paint, Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

type State = TargetSummary["state"];
type Wave = OperationAnswer["waves"][number];

/** The character and colour of each state, in the order in which a progress bar shows them. */
const marks: Readonly<Record<State, readonly [mark: string, Color]>> = {
  done: ["#", "green"],
  skipped: ["-", "dim"],
  "rolled-back": ["x", "red"],
  failed: ["x", "red"],
  "needs-operator": ["!", "red"],
  active: [">", "yellow"],
  queued: ["+", "dim"],
  preparing: ["~", "dim"],
  pending: [".", "dim"],
};
const states = Object.keys(marks) as readonly State[];
const barWidth = 20;

/** `why` says why a target has failed or was skipped. A target that has one and is still active is on its way back. */
export const hasFailed = ({ state, why }: TargetSummary): boolean => why !== "" && state !== "skipped";

/** `wide` cuts nothing. */
export function drawOperation(
  operation: OperationAnswer,
  { columns, paint }: Pick<Shell, "columns" | "paint">,
  wide = false,
): string {
  const { targets, total, waves } = operation;
  const waveColumns: readonly Column<Wave>[] = [
    { title: "WAVE", cell: (wave) => String(waves.indexOf(wave) + 1), right: true },
    { title: "PROGRESS", cell: (wave) => drawBar(wave, paint) },
    { title: "NODES", cell: countsText, long: "wrap" },
  ];
  const more = total - targets.length;
  return [
    `${printable(`${operation.kind} ${operation.id}: ${operation.title}`)}\n${policyText(operation)}\n\n`,
    renderTable(waveColumns, waves, wide, columns),
    targets.length === 0 ? "" : `\n${renderTable(targetColumns, targets, wide, columns)}`,
    more > 0 && targets.length > 0 ? `… and ${counted(more, "more node")}\n` : "",
    `\n${summaryText(operation)}\n${blockerLines(operation)
      .map((line) => `${line}\n`)
      .join("")}`,
  ].join("");
}

const targetColumns: readonly Column<TargetSummary>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "WAVE", cell: ({ wave }) => String(wave), right: true, spare: 2 },
  { title: "STATE", cell: stateText },
  { title: "SINCE", cell: ({ since }) => momentText(since).slice(5), spare: 1 },
  { title: "DEADLINE", cell: ({ until }) => (until === null ? "-" : momentText(until)), wide: true },
  { title: "STATUS", cell: statusText, long: "cut" },
];

/** Each state that occurs gets at least one character, however few nodes have it. */
function drawBar({ total, counts }: Wave, paint: Paint): string {
  const present = states.filter((state) => counts[state] > 0);
  const width = Math.min(total, barWidth);
  const cells = present.map((state) => Math.max(1, Math.floor((counts[state] * width) / total)));
  // What rounding has left over, or taken too much, is settled with the widest part.
  const widest = cells.indexOf(Math.max(...cells));
  const spare = width - cells.reduce((sum, count) => sum + count, 0);
  const lengthOf = (at: number): number => Math.max(1, (cells[at] ?? 0) + (at === widest ? spare : 0));
  return present.map((state, at) => paint(marks[state][1], marks[state][0].repeat(lengthOf(at)))).join("");
}

export const countsText = ({ counts }: Pick<Wave, "counts">): string =>
  states.flatMap((state) => (counts[state] === 0 ? [] : `${counts[state]} ${state}`)).join(", ");

export function stateText({ state, step, why }: TargetSummary): string {
  if (state !== "active" && state !== "preparing") return state;
  return why === "" ? (step ?? state) : "going back";
}

export function statusText({ status, why, progress }: TargetSummary): string {
  const share = progress === null || progress.total === 0 ? "" : `${Math.floor((100 * progress.done) / progress.total)} %`;
  return printable([why, share, status].filter((part) => part !== "").join("; "));
}

const policyText = ({ requested, reason, policy, approvals = [] }: OperationAnswer): string =>
  printable(
    [
      `by ${requested.by} at ${momentText(requested.at)}${reason === "" ? "" : ` (${reason})`}`,
      approvals.length === 0 ? [] : `approved by ${approvals.map(({ by }) => by).join(" and ")}`,
      `at most ${policy.maxUnavailable} unavailable`,
      policy.soakMs === 0 ? [] : `soak ${spanText(policy.soakMs)}`,
      policy.failureDomain === null ? [] : `one ${policy.failureDomain} at a time`,
      policy.windows.map((window) => `window ${window}`),
    ]
      .flat()
      .join("; "),
  );

const stateWords: Readonly<Record<OperationSummary["state"], string>> = {
  unapproved: "is not approved",
  running: "is running",
  paused: "is paused",
  stopping: "is stopping",
  completed: "is completed",
  cancelled: "is cancelled",
  "rolled-back": "has stopped, and what failed is rolled back",
  failed: "has stopped, and what failed is unchanged",
  "needs-operator": "has stopped, and needs an operator",
};

export const summaryText = ({ kind, id, state, counts, total, why }: OperationSummary): string =>
  `${kind} ${id} ${stateWords[state]}: ${counts.done} of ${counted(total, "node")} done` +
  (counts.skipped === 0 ? "" : `, ${counts.skipped} skipped`) +
  (why === "" ? "" : `; ${printable(why)}`);

export function blockerLines({ blocker }: OperationAnswer): readonly string[] {
  if (blocker === null) return [];
  const until = blocker.until === null ? "" : `, until ${momentText(blocker.until)} UTC`;
  return [`${printable(blocker.why)}${until}`, ...(blocker.command === null ? [] : [`next: ${printable(blocker.command)}`])];
}

/** The last `linesMax` lines of each log. */
export const evidenceText = ({ node, evidence }: Pick<TargetAnswer, "node" | "evidence">, linesMax = Infinity): string =>
  evidence
    .flatMap(({ title, text }) => [
      `\n${node}, ${printable(title)}:\n`,
      ...text
        .trimEnd()
        .split(/\r?\n/)
        .slice(-linesMax)
        .map((line) => `  ${printable(line.replaceAll("\t", " "))}\n`),
    ])
    .join("");
