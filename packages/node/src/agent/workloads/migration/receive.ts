/** QEMU as the target of a migration. It was started paused (runtime/vm/incoming.ts), and nothing here continues its guest. */
import { open, type FileHandle } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { makeEngineSocket } from "../runtime/vm/engine-user.ts";
import { listDrives, type Drive, type Monitor } from "../runtime/vm/monitor.ts";
import { fullDiskState } from "../runtime/vm/running-disks.ts";
import { seedFile } from "../runtime/vm/seed.ts";
import type { Handover } from "../tasks/ports.ts";
import { joinSockets } from "./carry.ts";
import { compareAll, compareRest } from "./comparison.ts";
import { Control } from "./control.ts";
import { exchangeDigests } from "./digests.ts";
import { exportDrives, nbdSocket } from "./nbd.ts";
import { receiveSnapshots, type SnapshotVolume } from "./snapshots.ts";
import type { Purpose } from "./transport.ts";

const sockets = { memory: "migration-memory", disk: nbdSocket };
const syncEveryMs = 250;

export interface Receiving {
  readonly monitor: Monitor;
  readonly runFolder: string;
  /** The source's node. */
  readonly peer: string;
  readonly isMirrored: (drive: Drive) => boolean;
  readonly volumes?: readonly SnapshotVolume[];
  readonly isVerified: boolean;
  readonly handover?: Handover | undefined;
  /** Ends all connections. */
  readonly signal: AbortSignal;
  /** QEMU is ready. `take` gets the source's connections from now on. */
  readonly onPrepared: (take: (purpose: Purpose, connection: Duplex) => void) => Promise<void>;
}

interface Received {
  /** When the source stopped the guest. */
  readonly stoppedAt: number;
  /** The checksum of this node's disks, if the migration is verified. */
  readonly digest: string | undefined;
}

/** Resolves when QEMU has all of the guest and the disks are synced. */
export async function receiveMachine(r: Receiving): Promise<Received> {
  const { monitor, runFolder, signal } = r;
  const drives = (await listDrives(monitor)).filter(r.isMirrored);
  const files: FileHandle[] = [];
  try {
    // The kernel reports a failed write-back only to files that were open before it.
    for (const { file } of drives) files.push(await open(file));
    await prepareQemu(r, drives);
    const dialled = {
      control: Promise.withResolvers<Control>(),
      checksums: Promise.withResolvers<Control>(),
      snapshots: Promise.withResolvers<Control>(),
    };
    await r.onPrepared((purpose, connection) => {
      if (purpose !== "memory" && purpose !== "disk") dialled[purpose].resolve(new Control(connection, r.peer));
      else joinSockets(connect({ path: join(runFolder, sockets[purpose]), allowHalfOpen: true, signal }), connection);
    });
    const receive = async (): Promise<Received> => {
      const control = await dialled.control.promise;
      await receiveSeed(control, join(runFolder, seedFile));
      await r.handover?.awaitPeers(await control.receiveList("peers"), signal);
      control.send({ t: "ready", drives: drives.map(({ id }) => id), takesSnapshots: true });
      const comparing = r.isVerified ? dialled.checksums.promise.then((each) => compareDisks(r, each)) : undefined;
      // QEMU's own `completed` is not enough: a source whose last write fails continues the guest, although all has arrived.
      const stopped = awaitSent(control, r.handover);
      const [stoppedAt, digest] = await Promise.all([stopped, comparing, syncUntil(stopped, files)]);
      const { status } = await monitor.watch<{ status: string }>("query-status", (seen) => seen.status !== "inmigrate");
      // A guest arrives in the state that it had. After the commit it repeats the write that found no room.
      if (status !== "paused" && status !== fullDiskState)
        throw new Error(`QEMU is in the state ${status} after it has loaded the guest`);
      // For a paused guest, `stop` only flushes QEMU's caches.
      if (drives.length > 0) await Promise.all([monitor.ask("nbd-server-stop"), monitor.ask("stop")]);
      await Promise.all(files.map((file) => file.datasync()));
      return { stoppedAt, digest };
    };
    const snapshots = dialled.snapshots.promise.then((control) => receiveSnapshots(control, r.volumes ?? [], runFolder, signal));
    return await Promise.race([receive(), snapshots, monitor.closed.then((error) => Promise.reject(error))]);
  } finally {
    for (const file of files) file.close().catch(() => undefined);
  }
}

/** Resolves with the time at which the source stopped the guest. */
async function awaitSent(control: Control, handover: Handover | undefined): Promise<number> {
  await handover?.loadConnections(await control.receiveList("connections"));
  const { pausedMs } = await control.receive("sent");
  return performance.now() - pausedMs;
}

/**
 * The disks are written while more arrives, and not only when a mirror has caught up, or inside the pause. A file is told of a failed
 * write-back only once, so a failure here must end the migration.
 */
async function syncUntil(ended: Promise<unknown>, files: readonly FileHandle[]): Promise<void> {
  const over = new AbortController();
  ended.finally(() => over.abort()).catch(() => undefined);
  while (await sleep(syncEveryMs, true, { signal: over.signal }).catch(() => false))
    await Promise.all(files.map((file) => file.datasync()));
}

async function prepareQemu({ monitor, runFolder }: Receiving, drives: readonly Drive[]): Promise<void> {
  // Without the second, QEMU would lock a shared disk before the commit, and the source could not go on after an abort.
  const capabilities = ["events", "late-block-activate"].map((capability) => ({ capability, state: true }));
  await monitor.ask("migrate-set-capabilities", { capabilities });
  if (drives.length > 0) await exportDrives(monitor, runFolder, drives, true);
  await makeEngineSocket(runFolder, sockets.memory, (path) => monitor.ask("migrate-incoming", { uri: `unix:${path}` }));
}

/** The source ends the migration if they differ, and so would the log. */
async function compareDisks({ runFolder, signal }: Receiving, control: Control): Promise<string> {
  const digest = exchangeDigests(control, runFolder, signal);
  const comparison = await compareAll((await control.receive("compare")).disks, digest);
  await control.receive("paused");
  return (await compareRest(comparison, digest)).own;
}

/** In place, because QEMU has the file open. */
async function receiveSeed(control: Control, path: string): Promise<void> {
  const file = await open(path, "r+");
  try {
    const { size } = await file.stat();
    for (let at = 0; at < size;) {
      const piece = Buffer.from((await control.receive("seed")).bytes, "base64");
      if (piece.length === 0 || at + piece.length > size) throw new Error("the machine's seed has changed: it has restarted");
      at += (await file.write(piece, 0, piece.length, at)).bytesWritten;
    }
  } finally {
    await file.close();
  }
}
