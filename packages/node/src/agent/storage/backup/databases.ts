/** Decides what the databases of a volume's writers mean for its backup. Every backup loads this, so it loads no engine. */
import { setTimeout as sleep } from "node:timers/promises";
import { canBeCopied } from "@aether/core/internal/storage/database/kinds";
import { restoreWindowMsOf } from "@aether/core/internal/storage/database/window";
import { isBelow } from "@aether/core/internal/storage/job/backup-path";
import { faultCharsMax } from "@aether/core/internal/storage/job/limits";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { runTool } from "../../workloads/runtime/tool.ts";
import { inFolderWithoutLinks, listInodes } from "../capture/tree.ts";
import { ifUnreachable, listDataFolders } from "../database/data-folders.ts";
import { listMounts } from "../database/mounts.ts";
import type { RunningDatabase } from "../database/ports.ts";
import type { Job } from "./job.ts";
import { entranceOf } from "./passes.ts";

/** The backup that ends a restore comes while the server starts. */
const startMs = 30_000;

/** A base backup has two parts, and so needs `inPasses`. */
const knowsDatabases = ({ order, databases }: Job): boolean =>
  databases !== undefined && order.inPasses === true && restoreWindowMsOf(order.policy) !== null;

const topOf = (job: Job): string | undefined => listMounts(job.writers()).get(job.order.volume)?.[0]?.top;

/** Makes a base backup, if a server runs on the volume's data. Otherwise it resolves with false, and the outcome has the reason. */
export async function backUpDatabase(job: Job): Promise<boolean> {
  const { volume, exclude = [] } = job.order;
  const top = knowsDatabases(job) ? topOf(job) : undefined;
  if (top === undefined) return false;
  const isExcluded = (path: string): boolean => exclude.some((folder) => folder === path || isBelow(path, folder));
  if (((await listDataFolders(top).catch(ifUnreachable)) ?? []).every(isExcluded)) return false;

  const refuse = (obstacle: string): false => {
    job.outcome.databaseObstacle = obstacle.slice(0, faultCharsMax).toWellFormed();
    return false;
  };
  async function attempt(found: RunningDatabase | null, folder: string): Promise<boolean | "silent"> {
    if (found === null) return "silent";
    const { path } = found.server.database;
    if (isExcluded(path) || !canBeCopied(found.server.database)) return false;
    const obstacle = found.obstacle ?? (await findNodeObstacle(job, folder));
    if (obstacle !== null) return refuse(obstacle);
    const { makeBaseBackup } = await import("./base-backup.ts");
    await makeBaseBackup(withSpared(job, [found.task.id], folder, [...exclude, path]), found, folder);
    return true;
  }
  const until = performance.now() + ("afterRestore" in job.order.task ? startMs : 0);
  for (;;) {
    const result = await job.databases?.withServer(volume, job.signal, (found) => attempt(found, top));
    if (result !== "silent") return result === true;
    if (performance.now() >= until || job.writer() === undefined) return refuse("no server has answered for its data");
    job.reportProgress({ step: "waiting for the database to answer" });
    await sleep(1_000, undefined, { signal: job.signal });
  }
}

/** For another volume of an instance that runs a database, such as one for dumps or for its socket. */
export async function sparingDatabases(job: Job): Promise<Job> {
  const top = knowsDatabases(job) ? topOf(job) : undefined;
  if (top === undefined) return job;
  const tasks: string[] = [];
  for (const volume of listMounts(job.writers()).keys()) {
    if (volume === job.order.volume) continue;
    await job.databases?.withServer(volume, job.signal, async (found) => found?.obstacle === null && tasks.push(found.task.id));
  }
  return tasks.length === 0 || (await findNodeObstacle(job, top)) !== null
    ? job
    : withSpared(job, tasks, top, job.order.exclude ?? []);
}

async function findNodeObstacle({ order }: Job, top: string): Promise<string | null> {
  const canRead = order.tenant === null || (await succeeds(runTool("sh", ["-c", inFolderWithoutLinks, top, "true"])));
  return canRead ? null : "the live files of a tenant need an agent that runs as root, Linux 5.10 and util-linux 2.38";
}

/** `exclude`: the folders whose changes do not count. */
function withSpared(job: Job, tasks: readonly string[], top: string, exclude: readonly string[]): Job {
  async function hasChangedSince(at: number): Promise<boolean> {
    if (exclude.includes("")) return false;
    const tree = { path: top, enter: entranceOf(job), exclude, signal: job.signal, isLive: true };
    for await (const _changed of listInodes(tree, { tests: ["-newerct", `@${(at / 1_000).toFixed(3)}`] })) return true;
    return false;
  }
  return { ...job, spared: { tasks: new Set(tasks), hasChangedSince } };
}
