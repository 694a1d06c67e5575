/**
 * Plays this node's part for each replicated volume of its view, one step at a time for a volume (docs/internals/storage.md).
 * The primary has the live data, and the replica keeps a copy of it. A promotion makes the replica the primary. A former primary sets its
 * data aside, that is, renames it. Such data, and the copy of a former replica, are reported as leftovers. The epoch mark is a file beside
 * the volume that names the newest epoch which has written to it, so that an older writer is refused.
 */
import { hash } from "node:crypto";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import type { HolderReport } from "@aether/core/internal/storage/volume/commands";
import { needsReplicator, type CopyOrder, type Holders, type VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { isDefaultStorage, volumeIdOf, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { AgentPorts, View } from "../../ports.ts";
import { locateVolume } from "../volumes/volumes.ts";
import { isOnAbsentDisk } from "../cloud-disks/wait.ts";
import type { DrbdDriver } from "../drbd/driver.ts";
import type { LazyStandbys } from "../database/standby/lazy-standbys.ts";
import { arrangeFormerData } from "../database/standby/leftovers.ts";
import { DataNotes, noteOwnersOfAside } from "../drivers/data-notes.ts";
import { claimEpoch, readNewestMark, ownThreads } from "../drivers/epoch-mark.ts";
import { forgetPromotion, notePromotion } from "../drivers/promotion-note.ts";
import { LvmDriver } from "../drivers/lvm.ts";
import { ZfsDriver } from "../drivers/zfs.ts";
import { runPath, type Launcher } from "../../workloads/runtime/launcher.ts";
import type { DiskDriver, Task } from "../../workloads/runtime/runtime.ts";
import type { MachineDisk } from "../../workloads/runtime/vm/disk-copy.ts";
import { driveOf } from "../../workloads/runtime/vm/disks.ts";
import type { StreamEnd } from "../../workloads/streams/stream-end.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { volumeIdsOf } from "../../workloads/tasks/view.ts";
import { CopySets } from "./copy-set.ts";
import { fileMirror, qcow2Mirror } from "./file-mirror.ts";
import { lvmLeftovers, lvmMirror } from "./lvm-mirror.ts";
import type { Mirror } from "./mirror.ts";
import { thaw } from "./pause.ts";
import { listWithoutRoom } from "./promotion-room.ts";
import { Records } from "./records.ts";
import { ZfsMirror } from "./zfs-mirror.ts";
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { asideTimeOf } from "@aether/core/internal/storage/job/limits";
import type { VolumeFaults } from "../volumes/faults.ts";
import { FolderDriver, volumeFolder } from "../drivers/folder.ts";
import { isImage, isMirrored, isInNodeFolder, isOnCloudDisk, isPlainFolder } from "@aether/core/internal/workloads/spec/drivers";
import { deleteIfOnlyImageFiles } from "../volumes/image-files.ts";

export interface ReplicatorOptions extends Pick<AgentPorts, "log"> {
  readonly node: string;
  readonly dataDir: string;
  readonly launcher: Pick<Launcher, "locate">;
  readonly driver: (storage: Storage) => Promise<DiskDriver>;
  readonly tasks: () => readonly Task[];
  readonly view: () => View;
  readonly onChange: () => void;
  readonly faults?: VolumeFaults;
  readonly standbys?: Pick<LazyStandbys, "promote" | "idle">;
}

/** This node's part for one volume. It is replaced when the index of the volume's order changes. */
interface Part {
  readonly index: number;
  readonly storage: Storage;
  /** Aborted when this part is replaced, or the volume leaves the view. */
  readonly over: AbortController;
  holders: Holders;
  report?: HolderReport;
  /** Of a replica in a folder, once that has been checked. */
  lacksRoom?: boolean;
  fault?: string;
  /** Aborts the copy that is under way. */
  copy?: AbortController;
}

const pollMs = 2_000;
const roomPollMs = 10_000;
const leftoversMax = 8;

export class Replicator {
  readonly #options: ReplicatorOptions;
  readonly #parts = new Map<string, Part>();
  readonly #steps = new Map<string, Promise<unknown>>();
  readonly #sets = new CopySets();
  readonly #timer = setInterval(() => this.#recheckLeftovers(), pollMs).unref();
  readonly #roomTimer = setInterval(() => void this.#checkRoom(), roomPollMs).unref();

  constructor(options: ReplicatorOptions) {
    this.#options = options;
  }

  /** `withAside`: the volumes of which another part of the agent may have set data aside since. */
  obey(orders: ReadonlyMap<string, VolumeOrder>, withAside: ReadonlySet<string> = new Set()): void {
    for (const [id, { index, over }] of this.#parts) {
      if (orders.get(id)?.index === index && orders.get(id)?.holders !== undefined) continue;
      over.abort(new Error("the volume's order has changed"));
      this.#parts.delete(id);
    }
    for (const [id, order] of orders) {
      const { wanted, index, holders, ...storage } = order;
      if (wanted !== "kept" || holders === undefined || !needsReplicator(order, this.#options.node)) continue;
      const known = this.#parts.get(id);
      const isChanged = !isDeepStrictEqual(known?.holders, holders);
      const part = Object.assign(known ?? { index, storage, over: new AbortController() }, { holders });
      this.#parts.set(id, part);
      if (isChanged || (withAside.has(id) && !this.#steps.has(id))) this.#settle(id, part);
    }
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, HolderReport>> {
    const states: Record<string, HolderReport> = {};
    for (const [id, { report, lacksRoom }] of this.#parts)
      if (report !== undefined) states[volumesInView.key(id)] = { ...report, ...(lacksRoom !== undefined && { lacksRoom }) };
    return states;
  }

  /** Resolves after the volume's steps under way. */
  idle = (id: string): Promise<void> => this.#inTurn(id, () => Promise.resolve());

  async close(): Promise<void> {
    clearInterval(this.#timer);
    clearInterval(this.#roomTimer);
    this.obey(new Map());
    await Promise.allSettled(this.#steps.values());
  }

  /** Plays one end of a copy, as the primary or the replica, over a stream that the leader has opened. */
  async serve(end: StreamEnd, { t, volume: id, index, maxPauseMs, set }: CopyOrder): Promise<void> {
    const part = this.#parts.get(id);
    if (
      part?.index !== index ||
      part.holders.promoting ||
      part.holders[t === "volume-send" ? "primary" : "replica"] !== this.#options.node
    )
      throw new Error("its view gives it no such part in this copy");
    part.copy?.abort(new Error("another copy has begun"));
    const copy = (part.copy = new AbortController());
    void end.closed.then(() => copy.abort());
    const signal = AbortSignal.any([part.over.signal, copy.signal]);
    const records = new Records(end, signal);
    const together = set && this.#sets.join(set, signal);
    end.send({ t: "opened" });
    await this.#inTurn(id, async () => {
      signal.throwIfAborted();
      const mirror = await this.#mirrorOf(id, part.storage);
      if (t === "volume-receive") {
        const other = await this.#otherWriter(mirror);
        if (other !== undefined)
          throw new Error(
            `${other} writes to ${mirror.place} too; give each node a disk of its own there. ` +
              `If the disk has moved here, delete ${notesOf(mirror).fileOf("node", other)}`,
          );
        await claimSendersEpoch(records, mirror);
        const marker = join(this.#options.dataDir, "replica-commits", hash("sha256", set?.id ?? ""));
        return mirror.receive(records, signal, together && { marker, together });
      }
      if (!(await mirror.hasData())) throw new Error("the volume's data is missing");
      await records.write("epoch", JSON.stringify(await readNewestMark(mirror.place)));
      const writers = () => this.#writers(id).filter(({ pid }) => pid !== undefined);
      const source = { maxPauseMs, writer: () => writers()[0], writers, machine: () => this.#machineOf(id) };
      const ofSet = together && { together, isOfFolders: set?.isOfFolders === true };
      end.send({ t: "copied", ...(await mirror.send(records, { ...source, ...ofSet }, signal)) });
    });
    // The replica leaves it to the primary to close the stream, after that has sent `copied`.
    if (t === "volume-receive") await end.closed;
  }

  /** A task may have ended, or an operator may have deleted a leftover. */
  #recheckLeftovers(): void {
    for (const [id, part] of this.#parts) if (part.report?.leftovers.length !== 0 && !this.#steps.has(id)) this.#settle(id, part);
  }

  /** Other data can fill the disk at any time. A check that fails leaves the last answer standing. */
  async #checkRoom(): Promise<void> {
    const asked = [...this.#parts].filter(([, { holders, storage }]) => {
      const isIdleReplica = holders.replica === this.#options.node && !holders.promoting;
      return isIdleReplica && holders.asksForRoom === true && isInNodeFolder(storage.driver);
    });
    try {
      const replicas = asked.map(async ([id, { holders, storage }]) => {
        const { place } = await this.#mirrorOf(id, storage);
        return { id, place, primary: holders.primary, driver: storage.driver };
      });
      const withoutRoom = await listWithoutRoom(await Promise.all(replicas));
      const changed = asked.filter(([id, part]) => part.lacksRoom !== withoutRoom.has(id));
      for (const [id, part] of changed) part.lacksRoom = withoutRoom.has(id);
      if (changed.length > 0) this.#options.onChange();
    } catch (error) {
      this.#options.log.warn("replica-room-unknown", { why: reasonOf(error) });
    }
  }

  /** Queues `#arrange`, and reports its result if that is new. */
  #settle(id: string, part: Part): void {
    this.#inTurn(id, async () => {
      if (part.over.signal.aborted) return;
      const arranging = this.#arrange(id, part);
      const report = await (this.#options.faults?.watch("arrange", id, arranging) ?? arranging);
      if (report === undefined || isDeepStrictEqual(report, part.report)) return;
      part.report = report;
      this.#options.onChange();
    }).catch((error: unknown) => {
      if (part.fault !== reasonOf(error)) this.#options.log.warn("volume-stuck", { volume: id, why: reasonOf(error) });
      part.fault = reasonOf(error);
    });
  }

  /**
   * Brings the data on disk in line with this node's role, and returns the report. Returns undefined while this node is not the primary and
   * a task still uses the data, and while the primary waits for its cloud disk.
   *
   * Invariant: data is set aside or replaced by a promotion only while no task of this node uses it. A promoted node drops its copy only
   * when the view names it primary and the data is in place; a former replica only when the leader calls it superseded.
   */
  async #arrange(id: string, { index, storage, holders, over, report }: Part): Promise<HolderReport | undefined> {
    const { node, dataDir } = this.#options;
    // The data on a cloud disk is the primary's, also while a former one still has the disk mounted.
    if (isOnCloudDisk(storage.driver) && holders.primary !== node) {
      await forgetPromotion(dataDir, id);
      const { aside, copy } = await fileMirror(volumeFolder(dataDir, id)).remains();
      return { index, leftovers: [...aside, ...copy].slice(-leftoversMax) };
    }
    if (isOnAbsentDisk(storage)) return undefined;
    const mirror = await this.#mirrorOf(id, storage);
    const isReplica = holders.replica === node;
    const { promoted } = holders;
    let unpacked = report?.unpacked;
    let former: readonly string[] = [];
    const isBeingPromoted = isReplica && holders.promoting;
    // End any pause that an earlier copy has left on the tasks.
    if (report === undefined) this.#writers(id).forEach(thaw);
    if (holders.primary === node) {
      if (promoted !== null && (await mirror.hasData())) {
        await notePromotion(dataDir, id, promoted);
        await raiseMark(mirror.place, promoted);
        await mirror.dropCopy();
      }
    } else if (this.#writers(id).length > 0) return undefined;
    else if (!isBeingPromoted && (await this.#otherWriter(mirror)) !== undefined) return { index, leftovers: [] };
    else if (isBeingPromoted)
      unpacked ??= await this.#promote(id, { index, holders, over }, mirror).then(
        () => true as const,
        (error: unknown) => ({ fault: reasonOf(error) }),
      );
    // The migration still verifies its kept copy, may turn back to it after a recovery, and deletes it in the end.
    else if (!this.#isKeptCopy(id)) {
      await forgetPromotion(dataDir, id);
      await this.#options.standbys?.idle(id);
      const { disks } = await this.#locate(id, storage);
      // An image's unused VOLUME must not ask for an operator after each failover. The call fails for a folder with anything in it.
      if (promoted !== null && !holders.hasStandby && isPlainFolder(storage.driver))
        await rmdir(mirror.place).catch(() => undefined);
      if (!isReplica && isDefaultStorage(storage)) await deleteIfOnlyImageFiles(disks, id, mirror.place);
      const setAside = () => setAsideWithOwner(mirror);
      if (await arrangeFormerData({ node, id, holders, notes: notesOf(mirror), disks, setAside })) former = [mirror.place];
      await notesOf(mirror).set("began", null);
      if ((!isReplica || holders.hasStandby === true) && holders.superseded) await mirror.dropCopy();
    }
    const { aside: ofDriver, copy } = await mirror.remains();
    // What a process has written beside its volume lies in the data folder, whatever the driver.
    const aside = new Set([...(await fileMirror(volumeFolder(dataDir, id)).remains()).aside, ...ofDriver]);
    return {
      index,
      leftovers: [...aside, ...former, ...(isReplica ? [] : copy)].slice(-leftoversMax),
      ...(unpacked && { unpacked }),
    };
  }

  /** A standby's data is in the volume's place already. */
  #promote(id: string, { index, holders, over }: Pick<Part, "index" | "holders" | "over">, mirror: Mirror): Promise<void> {
    const { standbys } = this.#options;
    return holders.hasStandby === true && standbys !== undefined
      ? standbys.promote(id, over.signal)
      : mirror.promote(index, over.signal);
  }

  /** Whether this node is the source of a migration of the volume, and has not yet deleted its copy. */
  #isKeptCopy(id: string): boolean {
    return volumeMigrationsInView
      .entries(this.#options.view())
      .filter(([, { source, roles }]) => source.node === this.#options.node && roles.includes("source"))
      .some(([, { volumes }]) => volumes.some((volume) => volume.id === id));
  }

  async #locate(id: string, storage: Storage) {
    // The volume may have grown since this part began.
    const { sizeBytes = 0, isLimited } = volumesInView.get(this.#options.view(), id) ?? {};
    const sources = { runtimes: this.#options, dataDir: this.#options.dataDir };
    return { ...(await locateVolume(sources, id, { ...storage, isLimited })), sizeBytes };
  }

  async #mirrorOf(id: string, storage: Storage): Promise<Mirror> {
    const { disks, place, sizeBytes } = await this.#locate(id, storage);
    if (disks instanceof ZfsDriver) return new ZfsMirror(place, id, disks);
    if (isMirrored(storage.driver)) return lvmLeftovers(place, id, disks as DrbdDriver);
    if (disks instanceof LvmDriver) return lvmMirror(place, id, disks);
    if (disks instanceof FolderDriver) return fileMirror(place, (fill) => disks.replaceAtAnySize(id, sizeBytes, fill));
    return isImage(storage.driver) ? qcow2Mirror(place) : fileMirror(place);
  }

  /**
   * Another node that has noted itself as the writer of this very disk. Two nodes may see one disk at a `location`. What lies there is then
   * the primary's live data, and not this node's to set aside.
   */
  async #otherWriter(mirror: Mirror): Promise<string | undefined> {
    return (await notesOf(mirror).values("node")).find((node) => node !== this.#options.node);
  }

  #writers(id: string) {
    return this.#options.tasks().flatMap((task) => (volumeIdsOf(task).includes(id) ? this.#options.launcher.locate(task) : []));
  }

  #machineOf(id: string): MachineDisk | undefined {
    const task = this.#options
      .tasks()
      .find((each) => volumeIdsOf(each).includes(id) && this.#options.launcher.locate(each).pid !== undefined);
    if (task?.template.vm?.engine !== "qemu") return undefined;
    const entry = task.template.volumes.find((each) => volumeIdOf(task.workload, task.slot, each) === id);
    return { runFolder: runPath(task), drive: driveOf(task, entry?.name) };
  }

  #inTurn(id: string, step: () => Promise<void>): Promise<void> {
    const done: Promise<void> = (this.#steps.get(id) ?? Promise.resolve()).then(step, step).finally(() => {
      if (this.#steps.get(id) === done) this.#steps.delete(id);
    });
    this.#steps.set(id, done);
    return done;
  }
}

const notesOf = ({ place }: Mirror): DataNotes => new DataNotes({ place, files: ownThreads });

/** The instance may start meanwhile, and claim a later epoch. */
function raiseMark(place: string, epoch: Epoch): Promise<void> {
  return claimEpoch(place, epoch).catch(async (error: unknown) => {
    if (compareEpochs(await readNewestMark(place), epoch) < 0) throw error;
  });
}

async function setAsideWithOwner(mirror: Mirror): Promise<void> {
  if (!(await mirror.hasData())) return mirror.setAside();
  const earlier = (await mirror.remains()).aside;
  await mirror.setAside();
  const added = (await mirror.remains()).aside.filter((name) => !earlier.includes(name));
  const [time] = added.flatMap((name) => asideTimeOf(name) ?? []);
  if (time === undefined) return;
  await noteOwnersOfAside(notesOf(mirror), mirror.place, time);
}

/** Claims the sender's epoch as a starting task would, so that the replica refuses a primary that a later one has replaced. */
async function claimSendersEpoch(records: Records, { place }: Mirror): Promise<void> {
  const { generation, index } = JSON.parse((await records.read("epoch")).content.toString()) as Epoch;
  if (![generation, index].every(Number.isSafeInteger)) throw new Error("the sender has named no epoch");
  await claimEpoch(place, { generation, index });
}
