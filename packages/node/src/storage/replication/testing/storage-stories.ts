/** `node storage-stories.mjs NAME` in the test guest. storage-guest.process.test.ts says what each story shows. */
import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { attachVolumes, deleteVolume } from "../../../agent/storage/volumes/volumes.ts";
import { LvmDriver } from "../../../agent/storage/drivers/lvm.ts";
import { NfsDriver } from "../../../agent/storage/drivers/nfs.ts";
import { keepsLinkedClones } from "../../../agent/storage/drivers/testing/clone-story.ts";
import { keepsSnapshots } from "../../../agent/storage/drivers/testing/content-story.ts";
import { ZfsDriver } from "../../../agent/storage/drivers/zfs.ts";
import { Runtimes } from "../../../agent/workloads/runtime/list.ts";
import { MiB, sh } from "../../../agent/workloads/runtime/testing/in-guest/stage.ts";
import { assignmentOf } from "../../../agent/workloads/runtime/testing/task.ts";
import { emptyView } from "../../../agent/link/view.ts";

// The bundle of `ws` needs it.
globalThis.require = createRequire(import.meta.url);
const { backsUpAndRestores } = await import("../../../agent/storage/backup/testing/backup-story.ts");
const { backsUpOneMomentOfFiles } = await import("../../../agent/storage/backup/testing/true-backups.ts");
const { keepsZvols, sendsZfsStreams } = await import("./zfs-story.ts");
const { moveStory } = await import("../../../agent/storage/migration/testing/story.ts");
const poolStories = await import("./pool-story.ts");
const undoStories = await import("./undo-stories.ts");

async function zfs(): Promise<void> {
  await keepsSnapshots(new ZfsDriver("tank"));
  await backsUpAndRestores(new ZfsDriver("tank"), "zfs", true);
  await backsUpOneMomentOfFiles(new ZfsDriver("tank"), "zfs", 1, 1);
}

async function lvm(): Promise<void> {
  const driver = new LvmDriver("thick");
  await keepsSnapshots(driver);
  await backsUpAndRestores(driver, "lvm", true);
  await backsUpOneMomentOfFiles(driver, "lvm", 1, 1);
  const { path } = await driver.attach("vm", 8 * MiB, "device");
  sh(`echo one | dd of=${path} conv=fsync`);
  await driver.takeSnapshot("vm", "s");
  await driver.attach("vm", 16 * MiB, "device");
  sh(`tr '\\0' x </dev/zero | dd of=${path} bs=1M count=16 iflag=fullblock conv=fsync`);
  await driver.rollBack("vm", "s");
  assert.equal(sh(`head -c 3 ${path}`), "one");
}

async function nfs(): Promise<void> {
  sh(`modprobe -a nfsd nfsv4; mount -t nfsd nfsd /proc/fs/nfsd; mkdir -p /srv/share /var/lib/nfs/v4recovery; : >/var/lib/nfs/etab
    mount -t tmpfs share /srv/share; exportfs -i -o rw,fsid=0,no_root_squash,no_subtree_check 127.0.0.1:/srv/share
    rpc.mountd -N 2 -N 3 >/dev/null 2>&1; rpc.nfsd -N 3 --no-udp --host 127.0.0.1 --grace-time 10 --lease-time 10 2`);
  const entry = { name: "data", path: "d", sizeBytes: MiB, driver: "nfs", location: "127.0.0.1:/", owner: "user" } as const;
  const node = { node: "a", dataDir: "/tmp/agent", runtimes: new Runtimes("/tmp/agent"), view: () => emptyView };
  // Other options make another mount, as another node has.
  const start = async (index: number, options: string) =>
    (await attachVolumes(node, assignmentOf({ volumes: [{ ...entry, options }] }, { generation: 1, index })))["data"]?.path;
  assert.equal(await new NfsDriver(entry.location).probe(), null);
  await assert.rejects(
    new NfsDriver("127.0.0.1:/none", "vers=4.2").has("v"),
    /127.0.0.1:\/none cannot be reached: .*No such file/,
  );
  writeFileSync(`${await start(1, "vers=4.2")}/file`, "moved");
  assert.equal(readFileSync(`${await start(2, "vers=4.1")}/file`, "utf8"), "moved");
  assert.equal(statSync("/srv/share/web.0.data").uid, 1_000);
  await assert.rejects(start(1, "vers=4.2"), /a writer of epoch 1.2/);
  await keepsSnapshots(new NfsDriver(entry.location, "vers=4.2"));
  await backsUpAndRestores(new NfsDriver(entry.location, "vers=4.2"), "nfs");
  await backsUpOneMomentOfFiles(new NfsDriver(entry.location, "vers=4.2"), "nfs", 1, 1);
  sh("rm -rf /srv/share/story.0.data@epoch /srv/share/copy.0.data@epoch");

  sh("iptables -A INPUT -i lo -p tcp --dport 2049 -j DROP");
  const starts = Promise.allSettled(Array.from({ length: 12 }, (_, at) => start(3, at % 2 === 0 ? "vers=4.1" : "vers=4.0")));
  assert.equal(await Promise.race([starts, readFile("/proc/sys/kernel/ostype", "utf8")]), "Linux\n");
  for (const each of await starts) assert.match(each.status === "rejected" ? String(each.reason) : "", /cannot be reached/);
  sh("iptables -F INPUT");
  for (let tries = 0; tries < 10 && !(await start(3, "vers=4.1").catch(() => false));) tries += 1;
  await deleteVolume({ ...node, view: () => ({ ...emptyView, epoch: { generation: 1, index: 9 } }) }, "web.0.data", {
    ...entry,
    options: "vers=4.1",
  });
  assert.equal(sh("ls /srv/share"), "");
}

function move(from: "folder" | "zfs" | "lvm", to: typeof from): Promise<void> {
  Object.assign(process.env, { AETHER_ZFS: "tank", AETHER_LVM: "thick" });
  return moveStory("/tmp/moves", { driver: from }, { driver: to });
}

const stories = {
  folderToZfs: () => move("folder", "zfs"),
  zfsToLvm: () => move("zfs", "lvm"),
  lvmToFolder: () => move("lvm", "folder"),
  ...poolStories,
  ...undoStories,
  nfs,
  zfs,
  zvols: keepsZvols,
  zvolClones: () => keepsLinkedClones(new ZfsDriver("tank"), "device"),
  zfsSend: () => sendsZfsStreams("folder"),
  zvolSend: () => sendsZfsStreams("device"),
  lvm,
  lvmThin: () => keepsSnapshots(new LvmDriver("lean/pool")),
};
export type StorageStory = keyof typeof stories;

await stories[process.argv[2] as StorageStory]();
process.exit(0);
