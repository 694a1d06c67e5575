import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { routeText } from "@aether/core/internal/delivery/routing/plan";
import { withConnection } from "../../base/context/connection.ts";
import { changeLines, poll } from "../../base/context/poll.ts";
import { formatLastLines } from "../../base/placement/last-lines.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withFailingRequests } from "./failing-requests.ts";
import { jobsTable } from "./jobs.ts";
import { readServices, servicesNamed } from "./targets.ts";
import { paintState, releaseText } from "./text.ts";
import { nameInApplication, shownName } from "@aether/core/internal/workloads/names/words";
import { shownServiceState, describeProblem } from "@aether/core/internal/monitoring/finding/shown-state";

/** `aether app list` and `aether app show NAME`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const name = call.args["name"];
    const read = async () => {
      const named = await withFailingRequests(api, servicesNamed(await readServices(api), name));
      return named.toSorted((a, b) => a.application.localeCompare(b.application));
    };
    const table = (list: readonly ServiceShown[]): string =>
      list.length === 0
        ? "there are no applications; see: aether deploy --help\n"
        : renderTable(columns(list, shell.paint), list, call.output === "wide", shell.columns) +
          (call.output === "wide" ? "" : problemsText(list)) +
          jobsTable(list, shell) +
          (name === undefined ? "" : failuresText(list));
    if (!call.switched("watch")) {
      const services = await read();
      shell.out(call.output === "json" ? `${JSON.stringify({ services })}\n` : table(services));
      return exit.done;
    }
    for await (const { now, before = [] } of poll(shell, read)) {
      if (call.output === "json" || !shell.outIsTerminal) shell.out(changeLines(before, now, cellsOf, call.output === "json"));
      else shell.out(clearScreen + table(now));
    }
    return exit.done;
  });

function shownState(service: ServiceShown): string {
  const shown = shownServiceState(service);
  if (service.isInMaintenance !== true) return shown;
  return shown === "running" ? "in maintenance" : `${shown}, in maintenance`;
}

const problemOf = (service: ServiceShown): string => printable(describeProblem(service) ?? "");

/** Below the table, because the addresses leave a sentence no room in it. */
function problemsText(list: readonly ServiceShown[]): string {
  const affected = list.filter(
    (one) => (one.failing ?? one.findings ?? one.isUnheard) !== undefined || (one.state === "degraded" && one.trouble !== null),
  );
  const lines = affected.map((one) => `${one.fullName ?? one.name}: ${problemOf(one)}\n`);
  return lines.length === 0 ? "" : `\n${lines.join("")}`;
}

const failuresText = (list: readonly ServiceShown[]): string =>
  list.map(({ failing }) => (failing?.lastLines ? `\n${formatLastLines(failing.lastLines).join("\n")}\n` : "")).join("");

const expiryText = ({ expiresAt }: ServiceShown): string => (expiresAt === undefined ? "-" : momentText(expiresAt).slice(0, 16));
function readyText({ sides, stoppedInstances, isUnheard }: ServiceShown): string {
  const counts = sides.map(({ ready, desired }) => `${isUnheard ? "?" : ready}/${desired}`).join(" + ") || "-";
  return stoppedInstances === undefined ? counts : `${counts}, ${stoppedInstances.length} stopped`;
}

const cellsOf = (one: ServiceShown): readonly string[] => [
  shownName(one.name, one.fullName),
  shownState(one),
  releaseText(one),
  readyText(one),
];

const columns = (list: readonly ServiceShown[], paint: Paint): readonly Column<ServiceShown>[] => [
  { title: "APPLICATION", cell: ({ application }) => application },
  { title: "SERVICE", cell: nameInApplication },
  { title: "STATE", cell: (one) => paintState(shownState(one), paint) },
  { title: "RELEASE", cell: releaseText },
  { title: "READY", cell: readyText, right: true },
  { title: "WORKLOAD", cell: ({ sides }) => sides.map(({ workload }) => workload).join(", ") || "-", spare: 1 },
  {
    title: "ADDRESS",
    cell: ({ addresses, routes }) => (addresses.length > 0 ? addresses : routes.map(routeText)).join("\n") || "-",
  },
  { title: "EXPIRES (UTC)", cell: expiryText, wide: list.every(({ expiresAt }) => expiresAt === undefined) },
  {
    title: "HOST ACCESS",
    cell: ({ hostAccess }) => hostAccess?.join(", ") ?? "-",
    wide: list.every(({ hostAccess }) => hostAccess === undefined),
  },
  { title: "ID", cell: ({ name }) => name, wide: true },
  { title: "FLOOR", cell: ({ floor }) => String(floor), right: true, wide: true },
  { title: "STAGE", cell: ({ stage }) => stage ?? "-", wide: true },
  { title: "COPY OF", cell: ({ copyOf }) => copyOf ?? "-", wide: true },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
  { title: "SCALED", cell: ({ scaled }) => (scaled === null ? "-" : `${printable(scaled.cause)} (${scaled.by})`), wide: true },
  { title: "TROUBLE", cell: problemOf, wide: true },
];
