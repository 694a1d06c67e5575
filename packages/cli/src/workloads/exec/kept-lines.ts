/** For a node that does not answer: the last lines that the members have kept of its failed instances. */
import type { LogSearchRequest } from "@aether/core/internal/workloads/exec/routes";
import type { LogSources } from "@aether/core/internal/workloads/logs/shapes";
import { formatLastLines } from "../../base/placement/last-lines.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { searchedForms } from "@aether/core/internal/workloads/logs/search";

/** They go to standard error, because they are masked and cut, and have no times by which they could be chosen. */
export function printKeptLines(
  placements: readonly Pick<
    LogSources["nodes"][number]["placements"][number],
    "instance" | "workload" | "placedAt" | "lastLines"
  >[],
  shell: Pick<Shell, "err">,
  { grep = "", ignoresCase }: Pick<LogSearchRequest, "grep" | "ignoresCase"> = {},
): void {
  const pattern = new RegExp(grep, ignoresCase === true ? "i" : "");
  for (const { instance, workload, lastLines = [] } of placements.toSorted((a, b) => a.placedAt - b.placedAt)) {
    const lines = lastLines.filter((line) => searchedForms(line).some((form) => pattern.test(form)));
    if (lines.length > 0) shell.err(`${formatLastLines({ instance, workload, lines }).join("\n")}\n`);
  }
}
