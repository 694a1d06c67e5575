/** The disk drivers against a real kernel's NFS, LVM and OpenZFS. The guest boots once, and each story is a new process in it. */
import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootGuest, guestObstacle, openZfsArchive, type Guest } from "../../testing/guest/guest.ts";
import type { StorageStory } from "./testing/storage-stories.ts";

const stories: Record<StorageStory, string> = {
  zvols: "a zvol is cloned, rolled back, restored and grown, stays sparse, and hides its partitions",
  zvolClones: "linked clones outlive a rollback, their snapshot and their source, and leave nothing behind",
  zfsRoom: "a ZFS pool offers what is not promised, and is reported when snapshots fill it",
  zfsSend: "a dataset is replicated by incremental streams and promoted",
  zvolSend: "so is an encrypted zvol",
  zfs: "a dataset has snapshots and backups, and keeps its data when a restore does not fit",
  zfsUndo: "the data that a restore replaces in a dataset or a zvol is kept, comes back, and is removed",
  zfsUndoRoom: "it gives way to a restore that would not fit beside it, but not to the holes of a sparse file",
  lvmRoom: "a volume group and a thin pool offer what is not promised, and a snapshot that has overflowed is not restored",
  lvmReplica: "a machine's logical volume is replicated and promoted",
  lvm: "a logical volume has snapshots and backups, and grows with its snapshots",
  lvmThin: "one in a thin pool has snapshots and is restored",
  lvmUndo: "the data that a restore replaces in a thick or a thin volume is kept, comes back, and is removed",
  lvmUndoRoom: "it gives way to a restore that needs its room to grow the volume",
  folderToZfs: "a tree and a disk migrate from a folder to ZFS, with holes, owners, modes and links",
  zfsToLvm: "so they do from ZFS to LVM",
  lvmToFolder: "and from LVM to a folder",
  nfs: "an NFS volume moves, refuses an older epoch, has snapshots and backups, and a server that hangs holds nothing up",
};

/** Only ZFS's rule is left to udev: this guest's LVM makes its links itself. */
const makePools = `tar -xf openzfs.tar -C /
for module in spl zavl znvpair zunicode zcommon zlua zzstd icp zfs; do insmod /lib/modules/*/extra/$module.ko; done
find /lib/udev/rules.d -type f ! -name 60-zvol.rules -delete
/lib/systemd/systemd-udevd --daemon >/dev/null 2>&1
truncate -s 512M /tmp/zfs /tmp/thick /tmp/lean
zpool create tank /tmp/zfs
modprobe -a dm_snapshot dm_thin_pool
echo 'global { thin_check_executable = "" }' >>/etc/lvm/lvm.conf
for group in thick lean; do vgcreate $group $(losetup --find --show /tmp/$group); done
lvcreate --thin -L 128M lean/pool`;

/** Some stories run restic a dozen times under emulation, also beside a writer that never rests. */
const scriptSecondsMax = 1_500;

describe.skipIf(guestObstacle() !== null || !existsSync("/usr/bin/restic"))(
  "in a guest with OpenZFS",
  { timeout: (scriptSecondsMax + 60) * 1_000 },
  () => {
    let folder: string;
    let guest: Guest | undefined;

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
      symlinkSync("/usr/bin/restic", join(folder, "restic"));
      // A folder's snapshot in passes needs GNU tar, and the guest has BusyBox's.
      symlinkSync("/usr/bin/tar", join(folder, "tar"));
      symlinkSync(await openZfsArchive(), join(folder, "openzfs.tar"));
      guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "testing/storage-stories.ts")], scriptSecondsMax });
      await guest.run(makePools);
    }, 3_600_000);

    afterAll(async () => {
      await guest?.close();
      rmSync(folder, { recursive: true });
    });

    for (const [story, title] of Object.entries(stories))
      it(`${story}: ${title}`, () => guest!.run(`PATH=/payload:$PATH node storage-stories.mjs ${story}`));
  },
);
