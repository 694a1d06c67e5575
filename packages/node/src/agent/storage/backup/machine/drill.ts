/**
 * Boots a copy of a machine's backup, and waits until the guest passes (docs/internals/storage.md). Invariant: the guest has
 * nothing but files in its scratch folder, and read-only artifacts.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { drillTemplateOf } from "@aether/core/internal/storage/job/drill-template";
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import { bootFilesOf } from "@aether/core/internal/storage/job/machine-files";
import { noReservation } from "@aether/core/internal/workloads/bid/protocol";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { Launcher } from "../../../workloads/runtime/launcher.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { lastRun } from "../../../workloads/runtime/vm/exit.ts";
import { logTail, MachineRuntime, type Plan } from "../../../workloads/runtime/vm/machine-runtime.ts";
import { Qemu } from "../../../workloads/runtime/vm/qemu.ts";
import type { Job } from "../job.ts";
import { backupsFor } from "../ownership.ts";
import { findBackup } from "../restore.ts";
import { findObstacle } from "./drill-checks.ts";
import { describeConsoleEnd } from "./drill-console.ts";
import type { Manifest } from "./format.ts";
import { countChunks, readManifest, restoreDisk } from "./restore-disks.ts";
import { makeScratch, removeScratch, withoutNetwork, withScratchRoom, type Scratch } from "./scratch.ts";

const defaultTimeoutMs = 600_000;
const pollMs = 1_000;
/** After the drill's own time QEMU is killed also if no agent runs any more. */
const orphanMarginS = 120;

export async function drillMachine(job: Job, named: string | undefined): Promise<void> {
  const { definition } = job.order;
  if (definition === undefined) throw new Error("the order has no definition of the machine");
  const backup = await chooseBackup(job, named);
  job.outcome.drill = { backup: backup.slice(0, 8) };
  const template = drillTemplateOf(definition.template);
  const manifest = await readManifest({ restic: await job.restic(), backup });
  const root = template.volumes.find(({ path }) => path === "/");
  if (root !== undefined && !manifest.disks.some(({ name }) => name === root.name))
    throw new Error(`the backup lacks the root disk ${root.name}; see volumes in [backup]`);

  const scratch = await makeScratch(job.folder.path, `drill.${job.id}`);
  try {
    const task = await buildTask(job, scratch, template, manifest);
    // Only the restore needs one of the node's slots. The guest has its own room, and may be waited for as long as its owner likes.
    await job.inSlot(() => withScratchRoom(scratch, job.signal, (signal) => restoreCopy(job, task, backup, manifest, signal)));
    await withScratchRoom(scratch, job.signal, async (signal) => {
      // Only now, because the node's cache drops what no task needs.
      const artifacts: Record<string, string> = {};
      for (const { digest } of bootFilesOf(template)) artifacts[digest] = await job.artifacts.fetch(digest, signal);
      job.outcome.drill = {
        backup: backup.slice(0, 8),
        bootMs: await bootAndCheck(job, { ...task, artifacts }, manifest, signal),
      };
    });
  } finally {
    await removeScratch(job.folder.path, scratch);
  }
}

async function restoreCopy(job: Job, task: Task, backup: string, manifest: Manifest, signal: AbortSignal): Promise<void> {
  const disks = manifest.disks.flatMap((disk) => {
    const target = task.volumes[disk.name];
    return target === undefined ? [] : { disk, target };
  });
  const onChunk = countChunks(
    job,
    "restoring and verifying",
    disks.map(({ disk }) => disk),
  );
  const restic = await job.restic(signal);
  for (const { disk, target } of disks) await restoreDisk({ restic, backup, signal, onChunk }, disk, target);
}

/** A backup that is dated in the future would count as the newest for ever. */
async function chooseBackup(job: Job, named: string | undefined): Promise<string> {
  const { vm, at } = job.order;
  const from = allDisksOf(vm?.instance ?? "");
  if (named !== undefined) return (await findBackup(job, from, named)).id;
  job.reportProgress({ step: "reading the repository" });
  const newest = backupsFor(job.order, (await job.repositories.list()).all, from).findLast((stored) => stored.at <= at);
  if (newest === undefined) throw new Error(`the repository has no backup of the whole machine ${vm?.instance}`);
  job.repositories.select(newest);
  return newest.id;
}

/** It has the machine's name, so the guest finds the UUID and the MAC address that it knows. */
async function buildTask(job: Job, scratch: Scratch, template: Template, manifest: Manifest): Promise<Task> {
  const [workload = "", slot = ""] = (job.order.vm?.instance ?? "").split(".");
  const volumes: Record<string, Task["volumes"][string]> = {};
  for (const { name } of template.volumes) {
    const path = join(scratch.folder, "disks", name);
    await mkdir(path, { recursive: true, mode: 0o700 });
    // A used disk is never formatted.
    volumes[name] = { type: "folder", path, ...(manifest.disks.some((disk) => disk.name === name) && { isUsed: true }) };
  }
  return {
    ...scratch,
    workload,
    slot,
    template,
    artifacts: {},
    volumes,
    tenant: job.order.tenant,
    wanted: "running",
    type: "job",
    generation: 0,
    index: 0,
    run: 1,
    dueAt: null,
    vlan: null,
    reservation: noReservation,
    host: "127.0.0.1",
    ports: {},
  };
}

/** Resolves with the time that the guest took to pass. */
async function bootAndCheck(job: Job, task: Task, manifest: Manifest, signal: AbortSignal): Promise<number> {
  const { policy, tenant, node } = job.order;
  const timeoutMs = policy.drillTimeoutMs ?? defaultTimeoutMs;
  const limit = ["timeout", "--foreground", "--signal=KILL", String(Math.ceil(timeoutMs / 1_000) + orphanMarginS)];
  const launcher = new Launcher(job.folder.path);
  const runtime = new MachineRuntime(launcher, new DrillQemu(job.folder.path, [...limit, ...(await withoutNetwork(tenant))]));
  const reference = task.template.vm?.tpmKey;
  const tpmKey = reference === undefined ? undefined : await job.secret(reference);
  job.reportProgress({ step: "booting the copy" });
  await runtime.prepare(task, signal);
  await runtime.start(task, { environment: {}, files: [], userData: undefined, tpmKey, node });

  const began = performance.now();
  const guest = { runFolder: launcher.runFolder(task), console: () => readConsole(task) };
  const consoleEnd = async () => describeConsoleEnd(await readConsole(task), [job.order.definition, manifest.definition]);
  for (; ; await sleep(pollMs, undefined, { signal })) {
    const obstacle = await findObstacle(guest, policy, signal, began + timeoutMs);
    if (obstacle === null) return Math.round(performance.now() - began);
    signal.throwIfAborted();
    const hasEnded = (await runtime.observe(task)).state !== "running";
    if (hasEnded) throw new Error(`the guest has stopped, and ${obstacle}${await consoleEnd()}`);
    if (performance.now() > began + timeoutMs)
      throw new Error(`after ${Math.round(timeoutMs / 1_000)} s ${obstacle}${await consoleEnd()}`);
  }
}

/** Without the agent's own lines. */
const readConsole = async (task: Task): Promise<string> =>
  lastRun(await logTail(task)).replaceAll(/^aether: this node .*$/gm, "");

/** The guest has a card and gets a lease, so that its boot does not wait for one. No packet leaves QEMU. */
class DrillQemu extends Qemu {
  readonly #wrapper: readonly string[];

  constructor(dataDir: string, wrapper: readonly string[]) {
    super(dataDir, "isolated");
    this.#wrapper = wrapper;
  }

  override async plan(...parameters: Parameters<Qemu["plan"]>): Promise<Plan> {
    const plan = await super.plan(...parameters);
    return { ...plan, command: [...this.#wrapper, ...plan.command] };
  }
}
