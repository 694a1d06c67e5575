/** Single files from a machine's backup, with the real restic, debugfs and Sleuth Kit. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import type { BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { allDisksOf, awaitsReaderStep } from "@aether/core/internal/storage/job/limits";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readTar } from "../../../../../host/tar.ts";
import { toolEnvironment } from "../../../../workloads/runtime/tool.ts";
import { findEngineUser } from "../../../../workloads/runtime/vm/engine-user.ts";
import { has } from "../../../../workloads/runtime/vm/testing/guests.ts";
import { startJob } from "../../testing/backup-story.ts";
import { MachineBench } from "../../testing/machine-bench.ts";
import { removeAllScratch, scratchFolder, withoutNetwork } from "../scratch.ts";
import { ConfinedDisk } from "./confined-disk.ts";

const content = randomBytes(300_000);
const longTarget = "t".repeat(80);
let machine: MachineBench;
let backup = "";

/**
 * The root disk has ext4, NTFS, FAT and swap in four partitions. The data disk is ext4 as after a power cut: the content of its file is
 * "new" only in the journal. The NTFS files dedup, wof and efs have the attributes that Windows gives such files.
 */
const makeDisks = String.raw`mkdir -p tree/etc/sub small
cp content tree/etc/big; truncate -s 2M tree/etc/sparse; echo end >>tree/etc/sparse; : >tree/etc/sub/empty
echo odd >"tree/etc/$(printf 'a\nb\377 "<2>"')"; ln -s big tree/etc/link; ln -s ${longTarget} tree/etc/long; mkfifo tree/etc/pipe
truncate -s 32M root.raw
printf 'label: gpt\n,8M\n,8M\n,4M\n,1M\n' | sfdisk -q root.raw
mke2fs -q -F -t ext4 -O inline_data -E offset=1048576 -d tree root.raw 8M
truncate -s 8M ntfs; mkntfs -q -F -Q ntfs; ntfscp ntfs content '/Bericht ü.doc'; ntfscp -N zone ntfs content '/Bericht ü.doc'
for name in dedup wof efs; do ntfscp ntfs content /$name; done
printf '\023\0\0\200\0\0\0\0' >tag; ntfscp -a 192 ntfs tag /dedup; ntfscp -a 256 -N '$EFS' ntfs tag /efs
printf '\027\0\0\200\0\0\0\0' >tag; ntfscp -a 192 ntfs tag /wof; ntfscp -N WofCompressedData ntfs content /wof
mkfs.vfat -C -n EFI fat 4096; mmd -i fat ::EFI; mcopy -i fat content ::EFI/boot.efi
truncate -s 1M swap; mkswap swap
for part in ntfs:9 fat:17 swap:21; do dd if=$(echo $part | cut -d: -f1) of=root.raw bs=1M seek=$(echo $part | cut -d: -f2) conv=notrunc; done
qemu-img convert -n -f raw -O qcow2 root.raw "$0"
echo old >small/note; echo new >block; truncate -s 1024 block
mke2fs -q -F -t ext4 -b 1024 -d small "$1"
printf 'jo\njw -b %s block\njc\n' "$(debugfs -R 'bmap note 0' "$1")" | debugfs -w -f - "$1"`;

async function ask(action: BackupRequest["action"], path: string, tenant: string | null = null) {
  const task = { kind: "read", from: allDisksOf("pc.0"), backup, disk: path.split("/", 1).join() } as const;
  const { outcome, runner } = startJob(machine, task, { volume: "pc.0.root", tenant });
  await expect.poll(() => JSON.stringify(runner.report), { timeout: 90_000 }).toMatch(new RegExp(`${awaitsReaderStep}|outcome`));
  if (runner.report !== null && "outcome" in runner.report) throw new Error(runner.report.outcome.fault);
  const { stdout, stderr, exited } = runner.reader.connect({ t: "backup", job: "", action, path });
  const [bytes, message, code] = await Promise.all([buffer(stdout), text(stderr), exited]);
  expect(await outcome).toEqual({});
  if (code !== 0) throw new Error(`${code}: ${message}`, { cause: bytes });
  return bytes;
}

async function list(path: string, action: "list" | "list-all" = "list"): Promise<readonly string[]> {
  const lines = (await ask(action, path)).toString().trim().split("\n");
  return lines.map((line) => JSON.parse(line) as BackupFile).map((file) => `${file.type} ${file.path}`);
}

/** The content of each file, and the target of each link, in latin1. */
const download = async (path: string) => unpack(await ask("download", path));

async function unpack(archive: Buffer): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for await (const { name, link, body } of readTar(Readable.from([archive])))
    files[name] = link + (await buffer(body)).toString("latin1");
  return files;
}

const copies = (): readonly string[] => fs.readdirSync(join(machine.folder, scratchFolder));
const canRun = ["restic", "qemu-nbd", "fls", "mkntfs", "mcopy"].every(has);

describe.skipIf(!canRun)("the guest's files in a machine's backup", { timeout: 150_000 }, () => {
  beforeAll(async () => {
    machine = await MachineBench.open(32 * 2 ** 20);
    fs.writeFileSync(join(machine.folder, "content"), content);
    const env = { ...toolEnvironment(), LC_ALL: "C.UTF-8" };
    execFileSync("sh", ["-ec", makeDisks, machine.fileOf("root"), machine.fileOf("data")], {
      cwd: machine.folder,
      env,
      stdio: "pipe",
    });
    backup = (await machine.run({ kind: "backup" })).backup?.id ?? "";
  }, 150_000);
  afterAll(() => removeAllScratch(machine.folder).then(() => machine.dispose()));

  it("are listed by partition, from one copy of the disk", async () => {
    expect(await list("root")).toEqual([1, 2, 3, 4].map((number) => `folder root/${number}`));
    const first = copies();
    expect(await list("root/2")).toEqual(["Bericht ü.doc", "dedup", "efs", "wof"].map((name) => `file root/2/${name}`));
    expect(await list("root/3", "list-all")).toEqual(["folder root/3/EFI", "file root/3/EFI/boot.efi"]);
    expect([first.length, copies()]).toEqual([1, first]);
  });

  it("come from ext4 with any name, with holes and with links", async () => {
    expect(await download("root/1/etc")).toEqual({
      "./": "",
      './a\nb\xff "<2>"': "odd\n",
      "./big": content.toString("latin1"),
      "./link": "big",
      "./long": longTarget,
      "./sparse": `${"\0".repeat(2 * 2 ** 20)}end\n`,
      "./sub": "",
      "./sub/empty": "",
    });
  });

  it.for(["root/2/BERICHT Ü.doc", "root/3/efi/boot.efi"])("come from NTFS and FAT, in any case: %s", async (path) => {
    expect(await download(path)).toEqual({ "./file": content.toString("latin1") });
  });

  it("are refused by name if NTFS does not hold their content, and the others of their folder are taken", async () => {
    await expect(download("root/2/dedup")).rejects.toThrow("1: root/2/dedup cannot be read, because it is deduplicated");
    const { message, cause } = (await ask("download", "root/2").catch((error: unknown) => error)) as Error;
    expect(message).toBe(
      "4: root/2/dedup is deduplicated\nroot/2/efs is encrypted (EFS)\nroot/2/wof is compressed by Windows (WOF)",
    );
    expect(Object.values(await unpack(cause as Buffer))).toEqual(["", content.toString("latin1")]);
  });

  it.for([
    ["root/4", "1: root/4 holds swap, and only ext2 to ext4, NTFS, FAT and exFAT can be read"],
    ["root/etc", "3: the disk has partitions, so begin the path with one of root/1, root/2"],
    ["root/1/etc/link/x", "3: link is a link to big"],
    ["root/1/lost", "3: the backup has no root/1/lost"],
    ["other", "the backup has no disk other, only root, data"],
  ] as const)("tell why %s cannot be read", ([path, message]) => expect(list(path)).rejects.toThrow(message));

  it("have what was only in the journal, and one copy makes way for the next", async () => {
    expect([await download("data/note"), copies().length]).toEqual([{ "./file": "new\n" }, 1]);
  });

  it("are not found by a tenant, although the node has a copy", () =>
    expect(ask("list", "data", "rival")).rejects.toThrow("the repository has no backup"));

  it.skipIf(process.getuid?.() !== 0)("are read without root, a network or the agent's environment", async () => {
    const file = join(machine.folder, "content");
    const disk = await ConfinedDisk.open(file, await findEngineUser({ id: "reader" }), await withoutNetwork(null));
    const script = 'id -u; grep -c : /proc/net/dev; grep NoNewPrivs /proc/self/status; echo "[$HOME]"; ls "$0" || echo closed';
    const lines = await disk.lines({ words: ["sh", "-c", script, machine.folder], signal: AbortSignal.timeout(60_000) });
    expect(lines).toEqual([expect.stringMatching(/^[1-9]/), "1", "NoNewPrivs:\t1", "[]", "closed"]);
  });
});
