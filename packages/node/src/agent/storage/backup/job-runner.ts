/**
 * Carries out one job on a volume, such as a snapshot, a backup or a restore, and records on disk what the next agent must know of it
 * (docs/internals/storage.md). The writer is the task that has the volume, if there is one.
 */
import { EventEmitter, once } from "node:events";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { levelSupports } from "@aether/core/internal/kernel/features";
import type { Epoch } from "@aether/core/internal/kernel/view";
import { faultCharsMax } from "@aether/core/internal/storage/job/limits";
import { formatLockStep, formatStoreStep, slotStep } from "@aether/core/internal/storage/job/waits";
import type { CaptureStep, JobReport, Outcome, Progress } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { isShared, type Storage } from "@aether/core/internal/workloads/spec/storage";
import type { AgentFolder } from "../../folder.ts";
import type { AgentPorts } from "../../ports.ts";
import { awaitDisks } from "./await-disks.ts";
import type { FindAwaitedDisk } from "../cloud-disks/wait.ts";
import { locateVolume } from "../volumes/volumes.ts";
import type { FetchSecrets } from "../../workloads/resources/fetch-secrets.ts";
import { DataNotes } from "../drivers/data-notes.ts";
import { claimEpoch, refuseOlder } from "../drivers/epoch-mark.ts";
import { replicaFolder, volumeFolder } from "../drivers/folder.ts";
import { notePromotion } from "../drivers/promotion-note.ts";
import { makeRunFolder, runPath } from "../../workloads/runtime/launcher.ts";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import type { DiskDriver, Task } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Slots } from "../../workloads/tasks/slots.ts";
import { volumeIdsOf } from "../../workloads/tasks/view.ts";
import { backUp, backupSnapshot } from "./backup.ts";
import { runAfterHook } from "./hooks.ts";
import { arrivingBy, writtenBy, type Instances, type Job, type JobVolume, type VolumeAccess } from "./job.ts";
import { noteLocalRepository } from "./local-repository.ts";
import { endLeftMachineCopy } from "./machine-copy.ts";
import { fitIntoFrame } from "./outcome-size.ts";
import { noteKeptData, refuseSwapWithoutRoom, refuseSwapWithoutUndo } from "./replaced-data.ts";
import { list, verify } from "./retention-and-verify.ts";
import { changePassword } from "./repositories/keys.ts";
import { markBackedUpVolumes } from "./repositories/markers.ts";
import { Repositories } from "./repositories/repositories.ts";
import { read } from "./read.ts";
import { ReaderSlot } from "./reader.ts";
import { reclaim } from "./reclaim.ts";
import { noteRestore } from "./restore-notes.ts";
import type { ResticSetting } from "./restic.ts";
import { restorePaths } from "./restore-paths.ts";
import { empty, restore } from "./restore.ts";
import { roomIn, whileRoomLasts } from "./disk-space-guard.ts";
import { fetchRepositoryKey, resolveSecret } from "./secrets.ts";
import { noteSnapshots, rollBack, snapshot, snapshotInStep } from "./snapshots.ts";
import { JobSlot } from "./store-slots.ts";
import { carryOutVmJob, cloneDisks, undoVmAttempt } from "./vm-jobs.ts";
import { refuseStrayData } from "../../workloads/runtime/volume-links.ts";
import { findFaultTags } from "./job-fault.ts";

export interface JobPorts extends Instances, Pick<AgentPorts, "log">, Pick<Job, "artifacts"> {
  readonly folder: AgentFolder;
  readonly driver: (storage: Storage) => Promise<DiskDriver>;
  readonly tasks: () => readonly Task[];
  readonly fetchSecrets?: FetchSecrets;
  /** Resolves when no standby's server uses the volume's place any more. */
  readonly standbyEnded?: (volume: string) => Promise<void>;
  readonly findAwaitedDisk?: FindAwaitedDisk;
  readonly onChange: () => void;
}

/** What is stored of a job, so that the next agent can report or resume it. */
export interface JobRecord {
  readonly order: JobOrder;
  /** The instance's `after` hook has yet to run. It undoes what the `before` hook did to prepare a backup. */
  readonly owesHook: boolean;
  readonly outcome: Outcome | null;
}

/** What is reported to the leader. `staged`: the data of a restore lies ready beside the volume, and waits for the order to swap it in. */
type State =
  | { readonly progress: Progress }
  | { readonly staged: true }
  | { readonly reached: CaptureStep }
  | { readonly outcome: Outcome };

export const jobsFolder = "volume-jobs";

/**
 * The longest time without progress. restic's own limits are shorter (silence.ts).
 * A limit on the whole job could make a large volume behind a slow link impossible to restore.
 */
const stalledMsMax = 24 * 3_600_000;
/** The interval between progress reports. It grows with the job's age, because each report is an entry of the cluster's log. */
const progressMs = 1_000;
const progressMsMax = 30_000;
/** A job gives its slot up when it has reported for so long that it waits for its store. */
const slotKeptMs = 60_000;
const restartsMax = 3;
const writerStarted = new Error("the instance keeps starting while its data is read");

export class JobRunner {
  readonly reader = new ReaderSlot();
  readonly #ports: JobPorts;
  readonly #id: string;
  readonly #ending = new AbortController();
  readonly #changes = new EventEmitter();
  #order: JobOrder;
  #record: JobRecord | null;
  /** The epoch of the node's view. */
  #epoch: Epoch = { generation: 0, index: 0 };
  /** The cluster's feature level. A member of the release before would refuse a report with newer fields. */
  #level: number | undefined;
  #state: State | null = null;
  #reportedAt = { first: performance.now(), last: 0 };
  #isClosed = false;
  /** From the end of its wait for disks to the end of the attempt. */
  #isWorking = false;
  /** The last progress of the job's own steps. */
  #progress: Progress = { step: "starting" };
  /** What the job waits for. It is reported in place of `#progress`, which restic goes on telling while it hangs. */
  #wait: { readonly step: string; readonly since: number } | null = null;

  constructor(ports: JobPorts, id: string, order: JobOrder, record: JobRecord | null) {
    this.#ports = ports;
    this.#id = id;
    this.#order = order;
    this.#record = record;
  }

  get report(): JobReport | null {
    return this.#state && { index: this.#order.index, ...this.#state };
  }

  worksAt(location: string): boolean {
    return this.#isWorking && writtenBy(this.#order).some((volume) => volume.location === location);
  }

  /** Call it for each view, and when a task has come or gone. `order` is undefined when the job has left the view. */
  obey(order: JobOrder | undefined, epoch: Epoch, level?: number): void {
    this.#order = order ?? this.#order;
    this.#epoch = epoch;
    this.#level = level;
    if (order === undefined || order.cancelling) this.#ending.abort(new Error("it was cancelled"));
    this.#changes.emit("change");
  }

  /** Aborts the job. The next agent begins it again. */
  close(): void {
    this.#isClosed = true;
    this.#ending.abort(new Error("the agent is stopping"));
  }

  /** Never rejects. */
  async run(slots: Slots): Promise<void> {
    const slot = new JobSlot(slots, (isWaiting) => this.#reportWait(isWaiting ? slotStep : null));
    const whole = this.#record?.outcome ?? (await this.#inTurn(slot));
    if (this.#isClosed && whole.fault !== undefined) return;
    const outcome = fitIntoFrame(whole);
    // On a full disk the report matters more than the record.
    await this.#save({ outcome }).catch(() => undefined);
    this.#set({ outcome });
    if (outcome.fault !== undefined) this.#ports.log.warn("volume-job-failed", { job: this.#id, why: outcome.fault });
  }

  /** Backups and verifications wait for a slot, unless a hook is owed. A job in step and a drill take theirs later, by `inSlot`. */
  #inTurn(slot: JobSlot): Promise<Outcome> {
    const { task, set } = this.#order;
    const needsSlot = ["backup", "verify"].includes(task.kind) && set?.inStep !== true && this.#record?.owesHook !== true;
    return needsSlot ? slot.hold(() => this.#attempts(slot), this.#ending.signal) : this.#attempts(slot);
  }

  /** Begins again, up to `restartsMax` times, when the instance starts while its data is being read. */
  async #attempts(slot: JobSlot): Promise<Outcome> {
    for (let restarts = 0; ; restarts++) {
      const restart = new AbortController();
      const outcome = await this.#attempt(slot, restart);
      const isInterrupted = outcome.fault !== undefined && restart.signal.reason === writerStarted;
      if (!isInterrupted || restarts === restartsMax) return outcome;
    }
  }

  async #attempt(slot: JobSlot, restart: AbortController): Promise<Outcome> {
    const stallTimer = setTimeout(() => restart.abort(new Error("it has made no progress for 24 hours")), stalledMsMax).unref();
    const job = this.#jobOf(slot, restart, stallTimer);
    try {
      await awaitDisks(job, this.#ports.findAwaitedDisk);
      this.#isWorking = true;
      // The hook needs a guest that runs.
      if (job.isResumed) await undoAttempt(job);
      if (this.#record?.owesHook === true) await runAfterHook(job);
      delete job.outcome.fault;
      // A resumed job that is cancelled must still delete the snapshot of its earlier attempt. That also clears the attempt's unfinished
      // copies.
      if (job.signal.aborted && job.isResumed && !["verify", "list", "read", "drill"].includes(job.order.task.kind))
        await (await job.driver()).deleteSnapshot(job.order.volume, backupSnapshot);
      job.signal.throwIfAborted();
      await this.#save({});
      // A job that fails in its second hook has made a backup too.
      const work = job.order.vm === undefined ? carryOut(job) : carryOutOnMachine(job);
      await work.finally(() => markBackedUpVolumes(job, this.#ports.log));
      // The data is replaced, also if the repository takes no note. The job's row and the next backup say the same.
      await noteRestore(job).catch((error: unknown) =>
        this.#ports.log.warn("restore-not-noted", { job: this.#id, why: reasonOf(error) }),
      );
      // If the node held the volume's replica before the restore, that copy is obsolete now.
      for (const { volume } of arrivingBy(job.order))
        await removeTree(replicaFolder(volumeFolder(this.#ports.folder.path, volume)));
    } catch (error) {
      const cause: unknown = job.signal.aborted ? job.signal.reason : error;
      const fault = reasonOf(cause);
      if (levelSupports(this.#level, "causeTags")) Object.assign(job.outcome, findFaultTags(cause));
      job.outcome.fault =
        job.outcome.fault === undefined || restart.signal.aborted ? fault : `${fault}; also ${job.outcome.fault}`;
    }
    clearTimeout(stallTimer);
    if (["snapshot", "remove-snapshot", "rollback"].includes(job.order.task.kind))
      await noteSnapshots(job).catch(() => undefined);
    await noteKeptData(job).catch(() => undefined);
    await noteLocalRepository(job, this.#ports.folder.path).catch(() => undefined);
    for (const folder of [runPath(this.#place), job.scratchFolder]) await removeTree(folder).catch(() => undefined);
    this.#isWorking = false;
    const { fault } = job.outcome;
    return { ...job.outcome, ...(fault !== undefined && { fault: fault.slice(0, faultCharsMax).toWellFormed() }) };
  }

  #jobOf(slot: JobSlot, restart: AbortController, stallTimer: NodeJS.Timeout): Job {
    let doneBytes = 0;
    const ports = this.#ports;
    const order = this.#order;
    const signal = AbortSignal.any([this.#ending.signal, restart.signal]);
    const source = { dataDir: ports.folder.path, fetchSecrets: ports.fetchSecrets, tenant: order.tenant, signal };
    const ofRepository = order.usesClusterSecrets === true || order.storage !== undefined ? { ...source, tenant: null } : source;
    const runFolder = (): string => makeRunFolder(this.#place);
    const repositories = new Repositories(order, {
      secret: (reference) => resolveSecret(ofRepository, reference),
      fetchKey: (name, password) => fetchRepositoryKey(ofRepository, name, password),
      runFolder,
      cacheFolder: join(ports.folder.path, "restic-cache"),
      signal,
      cluster: order.cluster,
      deadHosts: () => this.#order.deadHosts ?? [],
      replacedClusters: order.replacedClusters,
      ...this.#followWaits(slot, signal),
    });
    const on = (volume: JobVolume): VolumeAccess => ({
      driver: () => ports.driver(volume),
      notes: async () => new DataNotes(await this.#locate(volume)),
      place: async () => (await this.#locate(volume)).place,
      withRoom: async (work) => {
        const { disks, place } = await this.#locate(volume);
        const measure = () => disks.poolRoom?.() ?? roomIn(dirname(place));
        return whileRoomLasts(measure, (full) => work(AbortSignal.any([signal, full])));
      },
    });
    const job: Job = {
      ...ports,
      ...on(order),
      on,
      id: this.#id,
      order,
      signal,
      isResumed: this.#record !== null,
      outcome: {},
      secret: (reference) => resolveSecret(source, reference),
      runFolder,
      scratchFolder: this.#place.folder,
      repositories,
      restic: (own) => repositories.open(own),
      writer: () => this.#writer,
      writers: () => this.#writers,
      reportProgress: (progress) => {
        if ((progress.doneBytes ?? 0) > doneBytes) stallTimer.refresh();
        doneBytes = Math.max(doneBytes, progress.doneBytes ?? 0);
        this.#reportProgress(progress);
      },
      oweHook: (owesHook) => this.#save({ owesHook }),
      restartOnWriter: () => {
        const checkWriter = (): void => (this.#writer === undefined ? undefined : restart.abort(writerStarted));
        this.#changes.on("change", checkWriter);
        return () => void this.#changes.off("change", checkWriter);
      },
      refuseIfMoved: () => this.#refuseIfMoved(),
      awaitSwap: async (excluded) => {
        await refuseSwapWithoutRoom(job);
        await refuseSwapWithoutUndo(job, excluded);
        await this.#awaitSwap(signal);
      },
      awaitStep: (step, until) => this.#awaitStep(step, until),
      inSlot: (work) => slot.hold(() => (signal.aborted ? Promise.reject(signal.reason as Error) : work()), signal),
      acceptReader: () => this.reader.accept(signal),
    };
    return job;
  }

  #followWaits(slot: JobSlot, signal: AbortSignal): Pick<ResticSetting, "onLocked" | "beforeRetry" | "onSilence"> {
    return {
      onLocked: ({ host, expiresAt }) => {
        this.#reportProgress({ step: formatLockStep(host, expiresAt) });
        slot.giveUp();
      },
      beforeRetry: () => slot.retake(signal),
      onSilence: (reason) => {
        this.#reportWait(reason === null ? null : formatStoreStep(reason));
        if (this.#wait !== null && performance.now() - this.#wait.since > slotKeptMs) slot.giveUp();
      },
    };
  }

  /**
   * Invariant: staged data replaces the volume only after the leader has ordered the swap, no task here has the volume, and the swap's epoch
   * is claimed. Claiming records the epoch beside the volume, and fails if a later writer has recorded a higher one.
   */
  async #awaitSwap(signal: AbortSignal): Promise<void> {
    // The leader stops the instance for staged data, so a swap that a mount would block is refused before that.
    for (const disk of writtenBy(this.#order)) await (await this.#ports.driver(disk)).refuseMounts?.(disk.volume);
    if (this.#order.swap === null) this.#set({ staged: true });
    while (this.#order.swap === null || this.#writer !== undefined) await once(this.#changes, "change", { signal });
    const { swap } = this.#order;
    for (const volume of writtenBy(this.#order)) {
      const { place, files } = await this.#locate(volume);
      await this.#ports.standbyEnded?.(volume.volume);
      await claimEpoch(place, swap, files);
      // The new data may be from a time when the volume had another owner, and no standby can follow it.
      for (const key of ["owner", "user", "standby", "standby-data"] as const)
        await new DataNotes({ place, files }).set(key, null);
    }
    for (const { volume, driver } of arrivingBy(this.#order))
      if (!isShared(driver)) await notePromotion(this.#ports.folder.path, volume, swap);
    signal.throwIfAborted();
  }

  async #awaitStep(step: CaptureStep, signal: AbortSignal): Promise<void> {
    this.#set({ reached: step });
    while (this.#order.set?.passed !== step) await once(this.#changes, "change", { signal });
  }

  /** Rejects if a shared volume has had a writer that is newer than this node's view. */
  async #refuseIfMoved(): Promise<void> {
    for (const volume of this.#order.vm === undefined ? [this.#order] : (this.#order.disks ?? [])) {
      if (!isShared(volume.driver)) continue;
      const { place, files } = await this.#locate(volume);
      await refuseOlder(place, this.#epoch, files);
    }
  }

  #locate(storage: JobVolume) {
    return locateVolume({ runtimes: this.#ports, dataDir: this.#ports.folder.path }, storage.volume, storage);
  }

  get #writer(): Task | undefined {
    return this.#writers[0];
  }

  get #writers(): readonly Task[] {
    const written = writtenBy(this.#order).map(({ volume }) => volume);
    return this.#ports.tasks().filter((task) => volumeIdsOf(task).some((id) => written.includes(id)));
  }

  get #place(): { readonly folder: string } {
    return { folder: join(this.#ports.folder.path, jobsFolder, this.#id) };
  }

  /** Null ends the wait. */
  #reportWait(step: string | null): void {
    if (step === (this.#wait?.step ?? null)) return;
    this.#wait = step === null ? null : { step, since: this.#wait?.since ?? performance.now() };
    this.#set({ progress: step === null ? this.#progress : { step } });
  }

  #reportProgress(progress: Progress): void {
    this.#progress = progress;
    if (this.#wait !== null) return;
    const now = performance.now();
    const { first, last } = this.#reportedAt;
    const isSameStep = this.#state !== null && "progress" in this.#state && this.#state.progress.step === progress.step;
    if (isSameStep && now - last < Math.min(progressMsMax, Math.max(progressMs, (now - first) / 10))) return;
    this.#reportedAt = { first, last: now };
    this.#set({ progress });
  }

  #set(state: State): void {
    this.#state = state;
    this.#ports.onChange();
  }

  async #save(changes: Partial<JobRecord>): Promise<void> {
    this.#record = { order: this.#order, owesHook: false, outcome: null, ...this.#record, ...changes };
    await mkdir(join(this.#ports.folder.path, jobsFolder), { recursive: true, mode: 0o700 });
    await this.#ports.folder.save(join(jobsFolder, `${this.#id}.json`), this.#record);
  }
}

/** Undoes what an agent that died has left of the job. */
async function undoAttempt(job: Job): Promise<void> {
  const { disks, vm, task } = job.order;
  // A drill has not touched the machine. What it has left is removed when the agent starts.
  if (task.kind === "drill") return;
  if (disks !== undefined) await undoVmAttempt(job);
  if (task.kind !== "backup") return;
  await (vm === undefined ? endLeftMachineCopy(job) : (await import("./machine/back-up.ts")).endLeftBackup(job));
}

async function carryOutOnMachine(job: Job): Promise<void> {
  const { task } = job.order;
  if (task.kind === "backup") return (await import("./machine/back-up.ts")).backUpMachine(job);
  if (task.kind === "restore") return (await import("./machine/restore.ts")).restoreMachine(job, task.from, task.backup);
  if (task.kind === "drill") return (await import("./machine/drill.ts")).drillMachine(job, task.backup);
  return task.kind === "verify" ? verify(job, task.upkeep === true) : carryOutVmJob(job);
}

async function carryOut(job: Job): Promise<void> {
  const { task, volume, set } = job.order;
  if (task.kind === "backup" || task.kind === "snapshot") await refuseStrayData(job.writers(), volume);
  switch (task.kind) {
    case "snapshot":
      return set === undefined ? snapshot(job, task.name) : snapshotInStep(job, task.name ?? set.id);
    case "remove-snapshot":
      return (await job.driver()).deleteSnapshot(volume, task.name);
    case "rollback":
      return rollBack(job, task.name);
    case "clone":
      job.reportProgress({ step: "copying the snapshot" });
      return cloneDisks(job, [job.order], task.name);
    case "backup":
      return backUp(job);
    case "verify":
      return verify(job, task.upkeep === true);
    case "list":
      return job.order.storage?.rekeys === true ? changePassword(job) : list(job, task.from);
    case "restore":
      if (task.path === undefined) return restore(job, task.from, task.backup, task.replay);
      return restorePaths(job, task.from, task.backup, [task.path, ...(task.morePaths ?? [])]);
    case "reclaim":
      return reclaim(job, task.time);
    case "read":
      return read(job, task.from, task.backup, task.disk);
    case "empty":
      return empty(job);
    default:
      throw new Error("this agent does not know such a job; upgrade it");
  }
}
