/** An application's jobs in words. */
import type { JobPlanned, JobShown, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { nameInApplication, releaseTitle } from "@aether/core/internal/workloads/names/words";

const whenText = ({ schedule, before }: Pick<JobShown, "schedule" | "before">): string =>
  schedule === null ? `before ${before.join(", ")}` : printable(schedule);

export function jobPlanLine(job: JobPlanned, is: string, titleOf: (deployment: string) => string): string {
  const releases = job.deployments.map(titleOf).join(", ");
  const together = releases === "" ? "" : ` with ${releases}`;
  const when = job.schedule === null ? `before the next release of ${job.before.join(" or ")}` : `at ${whenText(job)}`;
  const texts = {
    run: `${is} run before ${releases}`,
    add: `${is} added${together}; it runs ${when}`,
    update: `${is} updated${together}; it runs ${when}`,
    remove: `${is} removed${together}; its volumes stay`,
    none: "needs no change",
  };
  return `job ${nameInApplication(job)} ${texts[job.action]}`;
}

/** Empty without jobs. */
export function jobsTable(services: readonly ServiceShown[], { paint, columns }: Shell): string {
  const byApplication = new Map(services.map(({ application, jobs = [] }) => [application, jobs]));
  const rows = [...byApplication].flatMap(([application, jobs]) => jobs.map((job) => ({ application, ...job })));
  if (rows.length === 0) return "";
  const stateText = ({ state, overdueSince, changesWith, schedule }: JobShown): string => {
    if (overdueSince !== null) return paint("red", "overdue");
    if (state !== "stopped") return state === "failed" ? paint("red", state) : state;
    if (changesWith.length > 0) return `waits for ${changesWith.map(releaseTitle).join(", ")}`;
    return schedule === null ? "idle" : state;
  };
  const table = renderTable<(typeof rows)[number]>(
    [
      { title: "APPLICATION", cell: ({ application }) => application },
      { title: "JOB", cell: nameInApplication },
      { title: "STATE", cell: stateText },
      { title: "RUNS", cell: whenText },
      { title: "LAST RUN", cell: ({ outcome }) => outcome ?? "-" },
      { title: "NEXT RUN", cell: ({ nextRunAt }) => (nextRunAt === null ? "-" : `${momentText(nextRunAt)} UTC`) },
    ],
    rows,
    false,
    columns,
  );
  return `\n${table}`;
}
