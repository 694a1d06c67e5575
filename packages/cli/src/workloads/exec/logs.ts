/** `aether logs`: one stream for each placement. To follow, it watches the workload for new placements and resumes streams that break. */
import { setTimeout as sleep } from "node:timers/promises";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { formatEmptyLog } from "./empty-log.ts";
import { selectPlacements, readTarget, parseTarget } from "./instances.ts";
import { printKeptLines } from "./kept-lines.ts";
import { PlacementLog, type LogOutput } from "./placement-log.ts";
import { isSearch } from "./search-flags.ts";

const watchMs = 1_000;
const followedMax = 100;
const finalStates = new Set(["stopped", "succeeded", "failed", "refused", "abandoned", "fenced", "removed"]);

export const run: Run = async (call, shell) => {
  if (call.switched("follow") && call.switched("previous"))
    throw usage("a previous log does not grow", "leave out --follow or --previous");
  const connection = await connect(call, shell);
  try {
    const api = withStaleReads(connection.api, shell);
    const search = async (only?: readonly string[]) =>
      (await import("./search.ts")).search({ api, context: connection.context }, call, shell, only);
    if (isSearch(call) && !call.switched("previous")) return await search();
    const workload = await readUnlessApplication(api, call, shell);
    if (workload === "application") return await search();
    const chosen = choosePlacements(workload, call);
    if (isSearch(call) && chosen.length > 0) return await search(chosen.map(({ placement }) => placement));
    const output: LogOutput = {
      shell,
      isStale: api.isStale,
      json: call.output === "json",
      prefixed: new Set(chosen.map(({ name }) => name)).size > 1,
    };
    const logs = chosen.map((instance) => new PlacementLog(connection.context, instance, call.integer("limit"), output));
    if (call.switched("follow")) return await follow({ ...connection, api }, workload, logs, call, output);
    if (logs.length > 0) {
      await printEach(api, logs, shell);
      if (!logs.some(({ hasPrinted }) => hasPrinted)) shell.err(formatEmptyLog(call));
      return exit.done;
    }
    const why = call.switched("previous") ? "no previous log; restarts on the same node go on in the current one" : "not run yet";
    throw new Failure(exit.notFound, `${workload.name} has ${why}`, `aether workload show ${workload.fullName ?? workload.name}`);
  } finally {
    connection.close();
  }
};

async function readUnlessApplication(api: Api, call: Invocation, shell: Shell): Promise<WorkloadShown | "application"> {
  const { name } = parseTarget(call);
  try {
    if (!name.endsWith("/")) return await readTarget(api, name, shell);
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
    if ((await orNull(clientOf(api).workloads.logSources(name)))?.isApplication !== true) throw error;
  }
  if (call.switched("previous")) throw usage("an application has no previous log", "name a service, or use --until");
  return "application";
}

/**
 * For each instance: its newest placement and any that still runs, or with --previous the one before the newest. Instances that were
 * scaled away count only when named.
 */
function choosePlacements(workload: WorkloadShown, call: Invocation): InstanceShown[] {
  const { given } = parseTarget(call);
  const ran = selectPlacements(workload, given).filter(({ state }) => state !== "refused");
  const current = new Set(workload.instances.map(({ name }) => name));
  return [...Map.groupBy(ran, ({ name }) => name)].flatMap(([name, placements]) => {
    if (given === undefined && current.size > 0 && !current.has(name)) return [];
    return call.switched("previous")
      ? placements.slice(1, 2)
      : placements.filter(({ state }, at) => at === 0 || state === "running").toReversed();
  });
}

/** Prints the logs one after another. A node that does not answer does not keep the others' logs from being printed. */
async function printEach(api: Api, logs: readonly PlacementLog[], shell: Shell): Promise<void> {
  let last: Failure | undefined;
  for (const log of logs) {
    await log.print(false).catch(async (error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      const { workload, placement } = log.instance;
      const sources = await orNull(clientOf(api).workloads.logSources(workload));
      const known = sources?.nodes.flatMap(({ placements }) => placements.filter((each) => each.placement === placement));
      printKeptLines(known ?? [], shell);
      if (last !== undefined) shell.err(`${last.message}\n`);
      last = error;
    });
  }
  if (last !== undefined) throw last;
}

/** Follows these logs and those of new placements, until a log fails, or the workload has ended and no run is scheduled. */
async function follow(
  { api, context }: Connection,
  first: WorkloadShown,
  logs: readonly PlacementLog[],
  call: Invocation,
  output: LogOutput,
): Promise<number> {
  if (logs.length > followedMax)
    throw usage(`${first.name} has more than ${followedMax} instances to follow`, "choose one with --instance");
  const { given } = parseTarget(call);
  const followed = new Map<PlacementLog, Promise<unknown>>();
  const errors: unknown[] = [];
  const begin = (log: PlacementLog) =>
    followed.set(
      log,
      log.follow().then(
        () => followed.delete(log),
        (error: unknown) => errors.push(error),
      ),
    );
  for (const log of logs) begin(log);
  let known = new Set(selectPlacements(first, given).map(({ placement }) => placement));
  if (logs.length === 0) output.shell.err(`${first.name} has not run yet\n`);
  // While no member answers, the workload as it was last read stays in use.
  for (let workload = first; errors.length === 0;) {
    const all = selectPlacements(workload, given);
    output.prefixed ||= given === undefined && workload.desired > 1;
    for (const instance of all) if (!known.has(instance.placement)) begin(new PlacementLog(context, instance, undefined, output));
    known = new Set(all.map(({ placement }) => placement));
    const live = new Set(all.filter(({ state }) => !finalStates.has(state)).map(({ placement }) => placement));
    for (const log of followed.keys()) if (!live.has(log.instance.placement)) log.finish();
    if (live.size === 0 && finalStates.has(workload.state) && workload.nextRunAt === null) {
      await Promise.all(followed.values());
      if (errors.length === 0) return exit.done;
    }
    await sleep(watchMs);
    try {
      workload = await readWorkload(api, first.name);
    } catch (error) {
      if (!(error instanceof Failure) || error.code !== exit.notReady) throw error;
    }
  }
  throw errors[0];
}
