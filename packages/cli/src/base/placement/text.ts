/** Instances in words. */
import { nameCell } from "@aether/core/internal/workloads/names/words";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { InstanceShown, Waiting } from "@aether/core/internal/workloads/workload/shapes";
import { printable } from "../terminal/printable.ts";
import type { Paint } from "../terminal/shell.ts";
import { humanDuration, type Column } from "../terminal/table.ts";
import type { ListedFindings } from "@aether/core/internal/kernel/finding-shapes";

export function paintState(state: string, paint: Paint, text = state): string {
  if (["running", "succeeded", "scheduled"].includes(state)) return paint("green", text);
  if (["stopped", "removed"].includes(state)) return paint("dim", text);
  return paint(["failed", "failing", "refused", "degraded"].includes(state) ? "red" : "yellow", text);
}

export const ageText = (since: number): string => humanDuration(Math.max(0, Date.now() - since));

export const reasonsText = ({ reasons }: Waiting): string => printable(reasons.map(({ text }) => text).join("; "));

function exitText({ code, signal, oom }: Exit): string {
  if (oom) return "out of memory";
  return signal === null ? `exit code ${code ?? "unknown"}` : `killed by ${signal}`;
}

type Reported = Pick<InstanceShown, "state" | "health" | "message" | "exit">;

/** Why it is in its state; "" when there is nothing to say. */
export const causeText = ({ state, message, exit }: Reported): string =>
  printable(message === "" && exit !== null && (state === "failed" || state === "restarting") ? exitText(exit) : message);

/** "healthy", "restarting: exit code 1". */
export function statusText(instance: Reported): string {
  const running = { unchecked: "running", unknown: "running, not yet healthy", healthy: "healthy", unhealthy: "unhealthy" };
  const cause = causeText(instance);
  return (instance.state === "running" ? running[instance.health] : instance.state) + (cause === "" ? "" : `: ${cause}`);
}

export const roleColumn: Column<Pick<InstanceShown, "roles">> = { title: "ROLE", cell: ({ roles }) => roles?.join(", ") ?? "-" };

export const instanceColumns = (rows: readonly InstanceShown[], paint: Paint): readonly Column<InstanceShown>[] => [
  { title: "INSTANCE", cell: nameCell(rows, ({ name }) => name), long: "cut" },
  { title: "NODE", cell: ({ node }) => node },
  { title: "STATE", cell: ({ state }) => paintState(state, paint) },
  { title: "HEALTH", cell: ({ state, health }) => (state !== "running" || health === "unchecked" ? "-" : health), spare: 1 },
  ...(rows.some(({ roles }) => roles !== undefined) ? [roleColumn] : []),
  { title: "RESTARTS", cell: ({ restarts }) => String(restarts), right: true, spare: 2 },
  { title: "SINCE", cell: ({ since }) => ageText(since), right: true, spare: 3 },
  { title: "ADDRESS", cell: ({ address }) => address ?? "-" },
  { title: "REVISION", cell: ({ revision }) => String(revision), right: true, wide: true },
  { title: "AUCTION", cell: ({ auction }) => auction, wide: true },
  { title: "PLACEMENT", cell: ({ placement }) => placement, wide: true },
];

/** The rule of each row's worst finding. Without one in the list, only `-o wide` shows the column. */
export const findingColumn = <Row extends { readonly findings?: ListedFindings }>(rows: readonly Row[]): Column<Row> => ({
  title: "TROUBLE",
  cell: ({ findings }) => printable(findings?.[0]?.rule ?? ""),
  wide: rows.every(({ findings }) => findings === undefined),
});
