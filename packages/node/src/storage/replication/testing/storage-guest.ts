/** `npm run storage-guest [-- STORY…]`: the disk drivers against a real kernel's NFS and LVM, and against zfs-fuse. */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bootGuest, guestObstacle } from "../../../testing/guest/guest.ts";
import type { StorageStory } from "./storage-stories.ts";

const stories: Record<StorageStory, string> = {
  nfs: "an NFS volume moves, refuses an older epoch, has snapshots and backups, and a server that hangs holds nothing up",
  zfs: "a ZFS volume has snapshots and backups, and keeps its data when a restore does not fit",
  zfsSend: "after that, it is replicated by incremental streams and promoted",
  lvm: "so does a logical volume, which also grows with its snapshots",
  lvmThin: "one in a thin pool has snapshots and is restored",
};

const obstacle = guestObstacle();
if (obstacle !== null) throw new Error(`no guest on this computer: ${obstacle}`);
const [asked, folder] = [process.argv.slice(2), mkdtempSync(join(tmpdir(), "aether-guest-"))];
symlinkSync("/usr/bin/restic", join(folder, "restic"));
const guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "storage-stories.ts")] });
try {
  for (const [story, title] of Object.entries(stories).filter(([name]) => asked.length === 0 || asked.includes(name))) {
    const began = performance.now();
    const fault = await guest.run(`PATH=/payload:$PATH node storage-stories.mjs ${story}`).then(() => null, String);
    process.stdout.write(
      `${fault === null ? "ok" : "FAILED"} ${story} (${Math.round((performance.now() - began) / 1_000)} s): ${title}\n`,
    );
    if (fault !== null) process.stderr.write(`${fault}\n`);
    if (fault !== null) process.exitCode = 1;
  }
} finally {
  await guest.close();
  rmSync(folder, { recursive: true });
}
