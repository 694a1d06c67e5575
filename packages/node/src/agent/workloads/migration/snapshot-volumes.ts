/** The snapshots of a machine's local volumes, as a live migration reads them on the source and takes them on the target. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { ifMissing } from "@aether/system/internal/durable-file";
import { listTravellingSnapshots, refuseOverfill } from "../../storage/drivers/content.ts";
import { snapshotOptions } from "../../storage/drivers/qcow2.ts";
import type { VolumeSources } from "../../storage/volumes/volumes.ts";
import type { DiskDriver, Task } from "../runtime/runtime.ts";
import { lastWords, toolEnvironment } from "../runtime/tool.ts";
import { driveOf } from "../runtime/vm/disks.ts";
import { staysInPlace } from "../runtime/vm/incoming.ts";
import { NbdClient } from "./nbd.ts";
import type { FirmwareState, SnapshotVolume } from "./snapshots.ts";
import { syncPaths } from "../runtime/host-files.ts";
import { isImage, hasFilesOnNode } from "@aether/core/internal/workloads/spec/drivers";

export function listSnapshotVolumes(
  { runtimes }: Pick<VolumeSources, "runtimes">,
  task: Task,
  runFolder: string,
): Promise<readonly SnapshotVolume[]> {
  const local = task.template.volumes.filter((entry) => !staysInPlace(entry));
  return Promise.all(
    local.map(async (entry): Promise<SnapshotVolume> => {
      const id = volumeIdOf(task.workload, task.slot, entry);
      const driver = await runtimes.driver(entry);
      // Only this driver's snapshots hold the firmware's files (firmware.ts).
      const hasFirmware = hasFilesOnNode(entry.driver);
      const readRaw = isImage(entry.driver) ? readInImage : readOpened;
      return {
        id,
        drive: driveOf(task, entry.name),
        list: () => listTravellingSnapshots(driver, id),
        readDisk: (name, use, signal) => readRaw(driver, id, name, (options) => serve(options, runFolder, use, signal)),
        readFirmware: async (name) => (hasFirmware ? readFirmware(driver, id, name) : new Map()),
        async take(name, firmware) {
          await driver.takeSnapshot(id, name);
          if (hasFirmware) await writeFirmware(driver, id, name, firmware);
        },
        checkRoom: () => refuseOverfill(driver, 1, "the volume's snapshots"),
      };
    }),
  );
}

/** Gets the options with which qemu-nbd opens the snapshot. */
type Read = (options: readonly string[]) => Promise<void>;

/** In place, because `openSnapshot` would first copy it out of the image. */
const readInImage = async (driver: DiskDriver, id: string, name: string, read: Read): Promise<void> =>
  read(snapshotOptions((await driver.attachReader(id)).path, name));

async function readOpened(driver: DiskDriver, id: string, name: string, read: Read): Promise<void> {
  const snapshot = await driver.openSnapshot(id, name);
  try {
    await read(["--format=raw", snapshot.type === "device" ? snapshot.path : join(snapshot.path, "disk.raw")]);
  } finally {
    await snapshot.close();
  }
}

/** qemu-nbd(8) sends no bytes for a hole, and ends when its one client has gone. */
async function serve(options: readonly string[], runFolder: string, use: (disk: NbdClient) => Promise<void>, outer: AbortSignal) {
  const socket = join(runFolder, "migration-snapshot");
  const over = new AbortController();
  const signal = AbortSignal.any([outer, over.signal]);
  await rm(socket, { force: true });
  const words = ["--read-only", `--socket=${socket}`, "--export-name=snapshot", ...options];
  const server = spawn("qemu-nbd", words, { env: toolEnvironment(), stdio: ["ignore", "ignore", "pipe"] });
  const ended = Promise.all([text(server.stderr), once(server, "close")]).then(([output]) => lastWords(output), String);
  const read = async (): Promise<void> => {
    // The socket exists a moment before qemu-nbd listens on it.
    do await sleep(50, undefined, { signal });
    while (!existsSync(socket));
    await sleep(50, undefined, { signal });
    await use(await NbdClient.open(socket, "snapshot", signal));
  };
  try {
    await Promise.race([read(), ended.then((why) => Promise.reject(new Error(`qemu-nbd cannot read a snapshot: ${why}`)))]);
  } finally {
    over.abort();
    server.kill("SIGKILL");
    await ended;
  }
}

async function readFirmware(driver: DiskDriver, id: string, name: string): Promise<FirmwareState> {
  const { path } = await driver.openSnapshot(id, name);
  const firmware = new Map<string, Buffer>();
  for (const file of Object.values(firmwareFiles)) {
    const content = await readFile(join(path, file), { flag: constants.O_NOFOLLOW }).catch(ifMissing(undefined));
    if (content !== undefined) firmware.set(file, content);
  }
  return firmware;
}

/** The snapshot has copied the files of the waiting QEMU, which hold nothing yet. */
async function writeFirmware(driver: DiskDriver, id: string, name: string, firmware: FirmwareState): Promise<void> {
  const { path } = await driver.openSnapshot(id, name);
  for (const file of Object.values(firmwareFiles)) {
    const content = firmware.get(file);
    await rm(join(path, file), { force: true });
    if (content !== undefined) await writeFile(join(path, file), content, { mode: 0o600, flush: true });
  }
  await syncPaths([path]);
}
