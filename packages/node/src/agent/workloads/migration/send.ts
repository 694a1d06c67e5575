/** QEMU as the source of a migration. The commands are in its manual's "Live Block Device Operations" and its QMP reference. */
import { once } from "node:events";
import { readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { MigrationLimits, MigrationProgress } from "@aether/core/internal/migration/vm/protocol";
import { sendBitmapsAlong } from "../runtime/vm/backup-bitmaps.ts";
import { lendToEngine } from "../runtime/vm/engine-user.ts";
import { endDiskCopy } from "../runtime/vm/disk-copy.ts";
import { listDrives, type Drive, type Monitor, type BlockJob } from "../runtime/vm/monitor.ts";
import { seedFile } from "../runtime/vm/seed.ts";
import type { Handover } from "../tasks/ports.ts";
import { joinSockets } from "./carry.ts";
import { compareAll, compareRest, unequalMax, type Block } from "./comparison.ts";
import { Control, seedPieceBytes } from "./control.ts";
import { exchangeDigests } from "./digests.ts";
import { blockingOptions, whileWritesFlow } from "./held-writes.ts";
import { exportDrives } from "./nbd.ts";
import { mirrorProgress, watchProgress } from "./progress.ts";
import { SnapshotSender, type SnapshotVolume } from "./snapshots.ts";
import type { Purpose } from "./transport.ts";

export interface Sending {
  readonly monitor: Monitor;
  readonly runFolder: string;
  readonly control: Control;
  /** The target's node. */
  readonly peer: string;
  /** The drives that the target cannot open itself. */
  readonly isMirrored: (drive: Drive) => boolean;
  /** The local volumes, whose snapshots go along. */
  readonly volumes?: readonly SnapshotVolume[];
  readonly limits: MigrationLimits;
  readonly handover?: Handover | undefined;
  /** Ends all connections, and the monitor's. */
  readonly signal: AbortSignal;
  readonly dial: (purpose: Purpose) => Promise<Duplex>;
  readonly onProgress: (progress: MigrationProgress) => void;
  /** The guest has stopped, and the last of its state is about to leave. Throwing keeps it here. */
  readonly onSwitchover: () => void;
  readonly onChecksum: (digest: string) => void;
}

interface MigrationInfo {
  readonly status?: string;
  readonly "error-desc"?: string;
  readonly "cpu-throttle-percentage"?: number;
  readonly ram?: { readonly total: number; readonly remaining: number; readonly mbps: number };
}

/** Of jobs and block nodes. */
const prefix = "migrate-";
/** QEMU's own default would be 128 MiB/s. */
const uncappedBytesPerSecond = 2 ** 40;
const isOurs = ({ device }: BlockJob): boolean => device.startsWith(prefix);
const hasEnded = ({ status = "none" }: MigrationInfo): boolean => ["none", "completed", "failed", "cancelled"].includes(status);

/** Resolves when the guest is stopped for good and the target has been told. After a rejection, call {@link cancelSending}. */
export async function sendMachine(s: Sending): Promise<void> {
  const { monitor, control } = s;
  // First, since its job puts a block node of its own on top of the drive.
  await endDiskCopy(s.runFolder, monitor);
  await sendBitmapsAlong(monitor);
  const drives = (await listDrives(monitor)).filter(s.isMirrored);
  const seed = await readFile(join(s.runFolder, seedFile));
  for (let at = 0; at < seed.length; at += seedPieceBytes)
    control.send({ t: "seed", bytes: seed.toString("base64", at, at + seedPieceBytes) });
  if (s.handover !== undefined) control.sendList("peers", await s.handover.listPeers());
  const ready = await control.receive("ready");
  const ours = drives
    .map(({ id }) => id)
    .toSorted()
    .join();
  const theirs = ready.drives.toSorted().join();
  if (ours !== theirs) throw new Error(`the machine has the local disks [${ours}], and the target expects [${theirs}]`);

  const snapshots = await prepareSnapshots(s, drives);
  if (snapshots !== undefined) await snapshots.sendSnapshots();
  const replayed = snapshots?.drives ?? [];
  const readsDisks = s.limits.verify === true || replayed.length > 0;

  let stoppedAt = 0;
  monitor.onEvent = (name) => void (name === "STOP" && (stoppedAt = performance.now()));
  const send = async (): Promise<void> => {
    await mirrorDrives(s, drives, replayed);
    if (readsDisks) await exportDrives(monitor, s.runFolder, drives, false);
    const sendRestInPause = await snapshots?.sendPresent();
    const compareInPause = s.limits.verify ? await compareDisks(s, drives) : undefined;
    await sendMemory(s, drives.length);
    // A guest that stood still on a full disk has sent no such event.
    if (stoppedAt === 0) stoppedAt = performance.now();
    s.onSwitchover();
    if (s.handover !== undefined) control.sendList("connections", await s.handover.readConnections());
    await endMirrors(monitor, drives);
    await sendRestInPause?.();
    await compareInPause?.();
    if (readsDisks) await monitor.ask("nbd-server-stop");
    await monitor.ask("migrate-continue", { state: "pre-switchover" });
    const info = await monitor.watch("query-migrate", hasEnded);
    if (info.status !== "completed") throw failureOf(info);
  };
  await Promise.race([readsDisks ? whileWritesFlow(monitor, s.peer, send) : send(), control.untilBroken()]);
  control.send({ t: "sent", pausedMs: Math.round(performance.now() - stoppedAt) });
}

/**
 * Ends what a migration has left in QEMU, also one of an earlier agent. Its connections must be closed. QEMU continues the guest by itself,
 * unless all was sent. Resolves with whether it was.
 */
export async function cancelSending(monitor: Monitor): Promise<boolean> {
  await monitor.ask("migrate_cancel");
  await monitor.watch("query-migrate", hasEnded, 50);
  const { status } = await monitor.watch<{ status: string }>("query-status", (seen) => seen.status !== "finish-migrate", 50);
  // QEMU refuses this if no comparison was under way.
  await monitor.ask("nbd-server-stop").catch(() => undefined);
  const jobs = (await monitor.ask<readonly BlockJob[]>("query-block-jobs")).filter(isOurs);
  // A job that has just failed refuses this.
  for (const { device } of jobs) await monitor.ask("job-cancel", { id: device }).catch(() => undefined);
  await untilConcluded(monitor);
  for (const { device } of jobs) await monitor.ask("job-dismiss", { id: device });
  const nodes = await monitor.ask<readonly { readonly "node-name": string }[]>("query-named-block-nodes", { flat: true });
  for (const { "node-name": name } of nodes)
    if (name.startsWith(prefix)) await monitor.ask("blockdev-del", { "node-name": name });
  return status === "postmigrate";
}

/** Undefined if no volume has snapshots. The source's data is deleted afterwards, and the leader may not know of every snapshot. */
async function prepareSnapshots(s: Sending, drives: readonly Drive[]): Promise<SnapshotSender | undefined> {
  const all = await Promise.all((s.volumes ?? []).map(async (volume) => ({ volume, names: await volume.list() })));
  const replays = all.filter(({ names }) => names.length > 0);
  if (replays.length === 0) return undefined;
  const control = new Control(await s.dial("snapshots"), s.peer);
  const link = { ...s, control, bytesPerSecond: s.limits.bytesPerSecond, offerDisk: () => offerSocket(s, "disk") };
  return new SnapshotSender(link, replays, drives);
}

/** Resolves when each mirror has caught up. It then follows the guest's writes. The mirror of a `replayed` drive does only that. */
async function mirrorDrives(s: Sending, drives: readonly Drive[], replayed: readonly Drive[]): Promise<void> {
  const { monitor, limits } = s;
  const speed = Math.ceil((limits.bytesPerSecond ?? 0) / drives.length);
  for (const { id, bytes, isOverlay } of drives) {
    const name = prefix + id;
    const isReplayed = replayed.some((drive) => drive.id === id);
    // A linked clone's base is a backing file too, but only the image below a root disk that is no volume is on the target already.
    const isOnImage = isOverlay && s.volumes?.some(({ drive }) => drive === id) !== true;
    const extent = isOnImage ? "top" : "full";
    const server = { type: "unix", path: await offerSocket(s, "disk") };
    // The target's device may be larger, as LVM rounds up to its extents, and a mirror demands equal sizes.
    const file = { driver: "nbd", server, export: id, discard: "unmap" };
    await monitor.ask("blockdev-add", { driver: "raw", "node-name": name, size: bytes, discard: "unmap", file });
    await monitor.ask("blockdev-mirror", {
      "job-id": name,
      device: id,
      target: name,
      sync: isReplayed ? "none" : extent,
      speed,
      "auto-dismiss": false,
      ...((limits.verify === true || isReplayed) && blockingOptions(speed)),
    });
  }
  const report = watchProgress(s.onProgress);
  const began = performance.now();
  await monitor.watch<readonly BlockJob[]>("query-block-jobs", (all) => {
    const jobs = checkMirrors(all);
    if (jobs.every(({ status }) => status === "ready")) return true;
    report(mirrorProgress(jobs, performance.now() - began));
    return false;
  });
  // A mirror that is held back would catch up inside the guest's pause.
  for (const { id } of drives) await monitor.ask("block-job-set-speed", { device: prefix + id, speed: 0 });
}

/** Compares all blocks while the guest runs. Resolves with the step for the pause, which throws if the disks differ. */
async function compareDisks(s: Sending, drives: readonly Drive[]): Promise<() => Promise<void>> {
  const { monitor, runFolder, peer } = s;
  const control = new Control(await s.dial("checksums"), peer);
  const digest = exchangeDigests(control, runFolder, s.signal);
  const refuseUnequal = (unequal: readonly Block[], countMax: number): void => {
    const [first] = unequal;
    if (first === undefined || unequal.length <= countMax) return;
    const where = `first in the MiB at byte ${first.offset} of the disk ${first.drive}`;
    const next = `${countMax > 0 ? "try again when the guest writes less, or " : ""}check both nodes' disks and memory`;
    throw new Error(`the checksums of the copy on ${peer} differ from those of the source, ${where}; ${next}`);
  };
  control.send({ t: "compare", disks: drives.map(({ id, bytes }) => ({ id, bytes })) });
  const report = watchProgress(s.onProgress);
  const began = performance.now();
  const totalBytes = drives.reduce((total, { bytes }) => total + bytes, 0);
  let doneBytes = 0;
  const comparing = compareAll(drives, digest, (bytes, unequal) => [(doneBytes = bytes), refuseUnequal(unequal, unequalMax)]);
  const watching = monitor.watch<readonly BlockJob[]>("query-block-jobs", (all) => {
    checkMirrors(all);
    const bytesPerSecond = Math.round(doneBytes / Math.max(1, (performance.now() - began) / 1_000));
    report({ stage: "checksums", totalBytes, remainingBytes: totalBytes - doneBytes, bytesPerSecond, throttlePercent: 0 });
    return doneBytes === totalBytes;
  });
  const [comparison] = await Promise.all([comparing, watching]);
  return async () => {
    control.send({ t: "paused" });
    const { own, unequal } = await compareRest(comparison, digest);
    refuseUnequal(unequal, 0);
    s.onChecksum(own);
  };
}

/** Resolves when QEMU has stopped the guest, and waits with the rest. Mirrors must end then: the next step closes the disks. */
async function sendMemory(s: Sending, mirrors: number): Promise<void> {
  const { monitor, limits } = s;
  // `return-path` must stay off. With it, QEMU would continue the guest by itself if the target's answer is lost.
  const capabilities = ["events", "auto-converge", "pause-before-switchover"].map((capability) => ({ capability, state: true }));
  await monitor.ask("migrate-set-capabilities", { capabilities });
  await monitor.ask("migrate-set-parameters", {
    "downtime-limit": limits.pauseMs,
    "max-bandwidth": limits.bytesPerSecond ?? uncappedBytesPerSecond,
  });
  // A mirror may have failed meanwhile, for example on a full disk.
  if (mirrors > 0) checkMirrors(await monitor.ask("query-block-jobs"));
  await monitor.ask("migrate", { uri: `unix:${await offerSocket(s, "memory")}` });
  const report = watchProgress(s.onProgress);
  await monitor.watch<MigrationInfo>("query-migrate", (info) => {
    if (hasEnded(info)) throw failureOf(info);
    const { status, ram, "cpu-throttle-percentage": throttlePercent = 0 } = info;
    if (status !== "active" || ram === undefined) return status === "pre-switchover";
    const bytesPerSecond = Math.max(0, Math.round(ram.mbps * 125_000));
    report({ stage: "memory", totalBytes: ram.total, remainingBytes: ram.remaining, bytesPerSecond, throttlePercent });
    return false;
  });
}

/** Cancelling a mirror that is ready completes it without switching the guest to the copy. */
async function endMirrors(monitor: Monitor, drives: readonly Drive[]): Promise<void> {
  if (drives.length === 0) return;
  // QEMU refuses this for a mirror that has failed, whose own error says more.
  const cancels = drives.map(({ id }) => monitor.ask("block-job-cancel", { device: prefix + id }).catch(() => undefined));
  const [jobs] = await Promise.all([untilConcluded(monitor), ...cancels]);
  const fault = jobs.find(({ error }) => error !== undefined);
  if (fault !== undefined) throw mirrorFailure(fault);
  if (jobs.length !== drives.length) throw new Error("a mirror is missing");
}

const untilConcluded = async (monitor: Monitor): Promise<readonly BlockJob[]> =>
  (
    await monitor.watch<readonly BlockJob[]>("query-block-jobs", (all) =>
      all.filter(isOurs).every(({ status }) => status === "concluded"),
    )
  ).filter(isOurs);

function checkMirrors(all: readonly BlockJob[]): readonly BlockJob[] {
  const jobs = all.filter(isOurs);
  const ended = jobs.find(({ status }) => status === "concluded");
  if (ended !== undefined) throw mirrorFailure(ended);
  return jobs;
}

/** The path of a socket that takes one connection of QEMU. The target is dialled first, because QEMU stands still while it connects. */
async function offerSocket({ runFolder, dial, signal }: Sending, purpose: Purpose): Promise<string> {
  const remote = await dial(purpose);
  const path = join(runFolder, "migration-out");
  await rm(path, { force: true });
  const server = createServer({ allowHalfOpen: true }, (local) => {
    server.close();
    signal.addEventListener("abort", () => local.destroy());
    joinSockets(local, remote);
  });
  await once(server.listen({ path, signal }), "listening", { signal });
  return lendToEngine(runFolder, path, async (name) => name);
}

const failureOf = (info: MigrationInfo): Error =>
  new Error(`QEMU could not send the memory: ${info["error-desc"] ?? info.status}`);
const mirrorFailure = ({ device, error = "it was cancelled" }: BlockJob): Error =>
  new Error(`the disk ${device.slice(prefix.length)} could not be copied: ${error}`);
