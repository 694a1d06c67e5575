/** A replica's copies beside a backup, in a real QEMU without a guest. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MachineBench } from "../../../storage/backup/testing/machine-bench.ts";
import { NbdClient } from "../../migration/nbd.ts";
import { copyAtOneMoment, TrackedDisk } from "./disk-copy.ts";
import { lendToEngine } from "./engine-user.ts";
import { endFrozenDisks, FrozenDisks } from "./frozen-disks.ts";
import { qemu } from "./qemu-command.ts";
import { has } from "./testing/guests.ts";

vi.mock("./engine-user.ts", { spy: true });

const MiB = 2 ** 20;
const idle = () => Promise.resolve();

/** The disk has ones in its first 4 MiB. A MiB is told by its first byte. */
async function start(name: "root" | "data") {
  const machine = await MachineBench.open(4 * MiB);
  onTestFinished(() => machine.dispose());
  await machine.start();
  await machine.write(name, "write -P 1 0 4M");
  const { runFolder, folder } = machine;
  const drive = name === "root" ? "root" : "volume0";
  const disk = new TrackedDisk({ runFolder, drive }, MiB);
  const signal = AbortSignal.timeout(100_000);
  return {
    runFolder,
    disk,
    write: (byte: number, at: number) => machine.write(name, `write -P ${byte} ${at}M 1M`),
    prepare: () => FrozenDisks.prepare(runFolder, [{ name, drive }], folder, { since: undefined, until: "0".repeat(16) }),
    replicate: async (since: string | undefined, next: string, onBegun = idle): Promise<unknown[]> => {
      const image = join(folder, next);
      execFileSync("qemu-img", ["create", "-q", "-f", "qcow2", image, "4M"]);
      await copyAtOneMoment([{ onBegun, copy: { disk, image, since, next, checkRoom: idle, signal } }]);
      execFileSync("qemu-img", ["convert", "-O", "raw", image, `${image}.raw`]);
      return [0, 1, 2, 3].map((at) => readFileSync(`${image}.raw`)[at * MiB]);
    },
    readBackup: async (frozen: FrozenDisks): Promise<unknown[]> => {
      const served = (await frozen.export()).get(name);
      const content = Buffer.alloc(4 * MiB);
      await (await NbdClient.open(served?.socket ?? "", served?.name ?? "", signal)).read(content, 0);
      await frozen.verify();
      return [0, 1, 2, 3].map((at) => content[at * MiB]);
    },
  };
}

describe.skipIf(!has(qemu)).each(["root", "data"] as const)("the replica of %s (needs QEMU)", { timeout: 120_000 }, (name) => {
  it("gets its changes while a backup reads the disk, and each keeps its own moment", async () => {
    const { runFolder, disk, write, prepare, replicate, readBackup } = await start(name);
    await replicate(undefined, "a");
    const frozen = await prepare();
    await frozen.freeze();
    await write(2, 0);
    expect([...(await disk.inspect()).changedBytes]).toEqual([["a", MiB]]);
    expect(await replicate("a", "b", () => write(3, 1))).toEqual([2, 0, 0, 0]);
    await write(4, 2);
    expect(await readBackup(frozen)).toEqual([1, 1, 1, 1]);
    expect(await replicate("b", "c", () => endFrozenDisks(runFolder))).toEqual([0, 3, 4, 0]);
    await write(5, 3);
    expect(await replicate("c", "d")).toEqual([0, 0, 0, 5]);
  });

  it("gives way to a backup that is prepared while the copy opens its image", async () => {
    const { prepare, replicate, readBackup } = await start(name);
    const prepared = Promise.withResolvers<FrozenDisks>();
    vi.mocked(lendToEngine).mockImplementationOnce(async (...given) => {
      prepared.resolve(await prepare());
      return lendToEngine(...given);
    });
    await expect(replicate(undefined, "a")).rejects.toThrow("a backup is about to begin");
    const frozen = await prepared.promise;
    await frozen.freeze();
    expect(await readBackup(frozen)).toEqual([1, 1, 1, 1]);
  });

  it("waits between a backup's preparation and its moment", async () => {
    const { write, prepare, replicate, readBackup } = await start(name);
    const frozen = await prepare();
    await expect(replicate(undefined, "a")).rejects.toThrow("the copy is tried again");
    await frozen.freeze();
    await write(2, 0);
    expect(await readBackup(frozen)).toEqual([1, 1, 1, 1]);
  });
});
