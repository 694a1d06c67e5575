/** Helpers for a task's stored record, whose fields ports.ts describes. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { TaskRecord } from "./ports.ts";

export const newRecord = (id: string, report: Partial<PlacementReport>): TaskRecord => ({
  id,
  task: null,
  stage: "new",
  report: {
    phase: "starting",
    health: "unchecked",
    run: 0,
    restarts: 0,
    exit: null,
    message: "",
    host: "",
    ports: [],
    unenforced: [],
    ...report,
  },
  cause: null,
  restartsInRow: 0,
  boot: "",
  startAt: 0,
  readyAt: null,
});

/** Something of it may run. */
export const isLaunched = ({ stage }: TaskRecord): boolean => stage === "launching" || stage === "launched";

/** One line that leaves room for more in a report's message. */
export const reasonOf = (error: unknown): string =>
  errorText(error)
    .replaceAll(/\p{Cc}+/gu, " ")
    .slice(0, 380)
    .trim()
    .toWellFormed();

/** `awaitedService` and `cause` belong to the message, so a new message ends them. */
export function updateReport(report: PlacementReport, changes: Partial<PlacementReport>): PlacementReport {
  const { awaitedService: _awaitedService, cause: _cause, ...untagged } = report;
  return { ...(changes.message === undefined ? report : untagged), ...changes };
}
