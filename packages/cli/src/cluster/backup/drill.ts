import { randomUUID } from "node:crypto";
import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { commitPattern, shortCommit } from "../../base/repository/commit-text.ts";
import { DrillCluster, sweepDrills, type DrillSource, type Drilled } from "./drill-cluster.ts";
import { parsePlace } from "../../base/repository/place.ts";
import { choosePlace, readRecoveryFile } from "../recovery-file/read.ts";

const waitMs = 60_000;
const whyCharsMax = 1_000;

/** `aether backup drill`. Exit code 1 when what came back is not what was backed up; with --every it goes on until Ctrl-C. */
export const run: Run = async (call, shell) => {
  const source = await readSource(call, shell);
  const everyMs = call.duration("every");
  if (everyMs === 0) throw usage("--every 0: a time is expected", "for example --every 24h");
  const running: Running = { drill: null };
  const onInterrupt = (): void => {
    const end = (): never => process.exit(exit.interrupted);
    if (running.drill === null) end();
    shell.err("\ninterrupted: removing the temporary cluster\n");
    running.drill?.interrupt().then(end, end);
  };
  process.once("SIGINT", onInterrupt).once("SIGTERM", onInterrupt);
  try {
    for (;;) {
      const began = performance.now();
      if (everyMs === undefined) return await drillOnce(call, shell, source, running);
      await drillAndGoOn(call, shell, source, running);
      await new Promise((resolve) => setTimeout(resolve, Math.max(0, everyMs - (performance.now() - began))));
    }
  } finally {
    process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
  }
};

/** What an interruption has to remove. */
interface Running {
  drill: DrillCluster | null;
}

async function readSource(call: Invocation, shell: Shell): Promise<DrillSource> {
  const given = call.text("from-backup");
  const file = call.text("recovery-file");
  if (file !== undefined) {
    const recovery = await readRecoveryFile(file, shell);
    return { place: choosePlace(recovery, given), recovery };
  }
  if (given === undefined) return { cluster: "HEAD" };
  return commitPattern.test(given) ? { cluster: given } : { place: parsePlace(given) };
}

/** One drill of `--every`. A failure is printed and does not end the series: a cluster that cannot be asked now may answer next time. */
async function drillAndGoOn(call: Invocation, shell: Shell, source: DrillSource, running: Running): Promise<void> {
  try {
    await drillOnce(call, shell, source, running);
  } catch (error) {
    if (!(error instanceof Failure) || error.code === exit.usage) throw error;
    shell.err(`error: ${error.message}\n`);
  }
}

async function drillOnce(call: Invocation, shell: Shell, source: DrillSource, running: Running): Promise<number> {
  await sweepDrills();
  const drilled = await inThrowAwayCluster(call, shell, source, running);
  const recorded = await record(call, shell, source, drilled);
  const nameOf = (volume: string): string => drilled.volumeNames?.[volume] ?? volume;
  for (const volume of drilled.uncovered ?? [])
    shell.err(`warning: ${nameOf(volume)} has no backup, and a rebuild would lose it\n`);
  for (const volume of drilled.checkedDatabases ?? [])
    shell.err(`the database in ${nameOf(volume)} has started, and all its tables were read\n`);
  for (const { volume, why } of drilled.unstartedDatabases ?? [])
    shell.err(
      `warning: the database in ${nameOf(volume)} was not started, so only its backup and its log are verified: ${printable(why)}\n`,
    );
  printResult(call, shell, { ...drilled, recorded }, drilledText(drilled, recorded));
  return drilled.sound ? exit.done : exit.failed;
}

/** Makes the throw-away cluster, runs the drill in it, and removes it again. */
async function inThrowAwayCluster(call: Invocation, shell: Shell, source: DrillSource, running: Running): Promise<Drilled> {
  const connection = "cluster" in source ? await connect(call, shell) : null;
  const drill = await DrillCluster.begin(shell, call.duration("timeout") ?? waitMs);
  running.drill = drill;
  try {
    return await drill.run(source, connection, call);
  } finally {
    connection?.close();
    await drill.remove();
    running.drill = null;
  }
}

/** Says whether the context's cluster has recorded the result. A drill of another repository counts if the cluster made or has its commit. */
async function record(call: Invocation, shell: Shell, source: DrillSource, drilled: Drilled): Promise<boolean> {
  const { commit, sound, things, tookMs } = drilled;
  const body = { commit, sound, things, tookMs: Math.round(tookMs), why: drilled.why.slice(0, whyCharsMax) };
  try {
    const connection = await connect(call, shell);
    try {
      // The cluster's own commits may have other ids at its remote.
      if ("place" in source && drilled.clusterId !== connection.context.cluster.id)
        await clientOf(connection.api).backups.show(commit);
      await clientOf(connection.api).backups.drill({ body, idempotencyKey: randomUUID() });
      return true;
    } finally {
      connection.close();
    }
  } catch (error) {
    if (!(error instanceof Failure) || "cluster" in source) throw error;
    return false;
  }
}

function drilledText(drilled: Drilled, recorded: boolean): string {
  const of = `drill of cluster backup ${shortCommit(drilled.commit)}`;
  const how = recorded
    ? "the cluster has noted the result"
    : "no cluster known here has this backup, so none has noted the result";
  const took = `in ${humanDuration(drilled.tookMs)}`;
  const volumes = drilled.volumes === undefined ? "" : ` and ${counted(drilled.volumes, "volume")}`;
  if (drilled.sound) return `${of} ok: the cluster's state${volumes} came back unchanged, ${took}; ${how}`;
  return `${of} FAILED: ${printable(drilled.why)}, ${took}; ${how}`;
}
