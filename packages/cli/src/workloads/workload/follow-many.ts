/**
 * Follows the starts of many workloads, one after the other. They all start at once, so a list tells for all of them which only wait for their
 * schedule, and since when the others run. Otherwise each would take requests of its own, and a second of its own to prove that it stays up.
 */
import type { WorkloadSummary } from "@aether/core/internal/workloads/workload/shapes";
import type { Api, Written } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull, workloadsRoute } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { scheduledLine } from "./conclusion.ts";
import { followStart } from "./follow.ts";
import { provenMs } from "./outcome.ts";

interface Listed extends WorkloadSummary {
  /** Since when each list has shown it running, by `performance.now()`. */
  readonly runningAt: number | undefined;
}

/** So few gain nothing from a list of all that the cluster has. */
const followedSinglyMax = 2;

/** Prints each result, or throws the Failure of the first that does not run. */
export async function followStarts(
  connection: Connection,
  names: readonly string[],
  written: Written,
  call: Invocation,
  shell: Shell,
): Promise<void> {
  const usesList = names.length > followedSinglyMax && !call.switched("detach");
  const find = listReader(connection.api);
  for (const name of names) {
    const listed = usesList ? await find(name) : undefined;
    if (isScheduled(listed)) shell.out(`${scheduledLine(name, listed.nextRunAt)}\n`);
    else await followStart(connection, name, written, call, shell, listed?.runningAt);
  }
}

const isScheduled = (listed: Listed | undefined): listed is Listed & { readonly nextRunAt: number } =>
  listed?.state === "scheduled" && listed.nextRunAt !== null;

/** It lists again only for a workload that was still starting, and only once in `provenMs`. */
function listReader(api: Api): (name: string) => Promise<Listed | undefined> {
  let byName = new Map<string, Listed>();
  let listedAt = -Infinity;
  return async (name) => {
    const known = byName.get(name);
    if (isScheduled(known) || known?.runningAt !== undefined || performance.now() < listedAt + provenMs) return known;
    const summaries = (await orNull(allItems(api, workloadsRoute)))?.items ?? [];
    listedAt = performance.now();
    const toListed = (summary: WorkloadSummary): Listed => {
      const runningAt = byName.get(summary.name)?.runningAt ?? listedAt;
      return { ...summary, runningAt: summary.state === "running" ? runningAt : undefined };
    };
    byName = new Map(summaries.map((summary) => [summary.name, toListed(summary)]));
    return byName.get(name);
  };
}
