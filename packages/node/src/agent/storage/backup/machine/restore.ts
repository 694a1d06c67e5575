/**
 * Restores all disks of a machine. Invariant: no disk changes before the log has ordered the swap, and that comes only when all are staged
 * and verified. After a crash all disks are restored again.
 */
import { isShared, isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { refuseForeignData } from "../../drivers/data-notes.ts";
import { unpackSecrets } from "../data-secrets.ts";
import type { Job } from "../job.ts";
import { keepReplacedData } from "../replaced-data.ts";
import { findBackup } from "../restore.ts";
import { together, type Step } from "../vm-jobs.ts";
import { listNamedVolumes, type NamedVolume } from "./capture.ts";
import type { StoredDisk } from "./format.ts";
import { countChunks, readManifest, restoreDisk } from "./restore-disks.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

export async function restoreMachine(job: Job, from: string, named: string): Promise<void> {
  const { tenant, node } = job.order;
  const { id: backup, tags } = await findBackup(job, from, named);
  const restic = await job.restic();
  const manifest = await readManifest({ restic, backup });
  const volumes = listNamedVolumes(job).map((volume) => ({ ...volume, stored: findStored(manifest.disks, volume) }));
  const onChunk = countChunks(
    job,
    "restoring and verifying",
    volumes.map(({ stored }) => stored),
  );
  const stage =
    (volume: (typeof volumes)[number]): Step =>
    async (meet) => {
      const access = job.on(volume);
      const driver = await access.driver();
      const notes = await access.notes();
      // Refuse another tenant's leftover data here: if the swap failed, the machine would start with it.
      if (await driver.has(volume.volume)) await refuseForeignData(notes, tenant, isStandalone(volume.volume));
      await driver.replace(
        volume.volume,
        volume.sizeBytes,
        volume.stored.bytes === null ? "folder" : "device",
        async (target) => {
          await access.withRoom(async (signal) =>
            restoreDisk({ restic: await job.restic(signal), backup, signal, onChunk }, volume.stored, target),
          );
          // Note this node as the writer before the swap. The former holder may see the same disk, and would otherwise set this data aside.
          if (volume.location !== undefined && !isShared(volume.driver)) await notes.add("node", node);
          await meet();
        },
      );
      await notes.set("began", null);
    };
  await together(volumes.map(stage), async () => {
    await unpackSecrets(job, { tags });
    await job.awaitSwap();
    for (const volume of volumes) {
      await keepReplacedData(job, volume);
      await (await job.on(volume).notes()).set("tenant", tenant ?? "");
    }
  });
}

function findStored(disks: readonly StoredDisk[], { name, driver }: NamedVolume): StoredDisk {
  const disk = disks.find((each) => each.name === name);
  if (disk === undefined) throw new Error(`the backup has no disk ${name}, only ${disks.map((each) => each.name).join(", ")}`);
  if (isImage(driver) && disk.firmware.length > 0)
    throw new Error(
      `the backup of ${name} has the state of the firmware, which its present driver cannot hold; restore it with --as`,
    );
  return disk;
}
