/** Linked clones on qcow2, with the real qemu-img. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Job } from "../backup/job.ts";
import { carryOutVmJob } from "../backup/vm-jobs.ts";
import { readQcow2 } from "../replication/disk-chunks.ts";
import { chunkBytes } from "../replication/listing.ts";
import { refuseChangedImage } from "./disk-head.ts";
import { folderDriver } from "./folder.ts";
import { growImage, imageIn, Qcow2Driver } from "./qcow2.ts";

const MiB = 2 ** 20;
const run = (program: string, ...words: readonly string[]) => execFileSync(program, words, { stdio: "pipe" });

/** The volume `base` has 8 MiB of ones in its snapshot `gold`. */
async function makeClones(...clones: readonly string[]) {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-clones-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const driver = new Qcow2Driver(folderDriver(dataDir));
  const folderOf = (id: string) => join(dataDir, "volumes", id);
  const write = (id: string, command: string) => run("qemu-io", "-c", command, imageIn(folderOf(id)));
  function read(id: string): Buffer {
    run("qemu-img", "convert", "-O", "raw", imageIn(folderOf(id)), join(dataDir, "read"));
    return readFileSync(join(dataDir, "read"));
  }
  run("qemu-img", "create", "-f", "qcow2", imageIn((await driver.attach("base", 0)).path), "16M");
  write("base", "write -P 1 0 8M");
  await driver.takeSnapshot("base", "gold");
  const gold = read("base");
  write("base", "write -P 2 0 1M");
  await driver.prepareBase("base", "gold", (work) => work());
  for (const clone of clones) await driver.linkClone("base", "gold", clone, () => Promise.resolve());
  return { driver, folderOf, write, read, gold };
}

describe.skipIf(spawnSync("qemu-img", ["--version"]).status !== 0)(
  "a linked clone (needs qemu-img)",
  { timeout: 120_000 },
  () => {
    it("copies nothing, and keeps its data whatever happens to its source and to other clones", async () => {
      const { driver, folderOf, write, read, gold } = await makeClones("one", "two");
      expect(statSync(imageIn(folderOf("one"))).size).toBeLessThan(MiB);
      expect(statSync(join(folderOf("one"), "disk.base")).nlink).toBe(3);
      write("two", "write -P 3 0 2M");
      await driver.rollBack("base", "gold");
      write("base", "write -P 4 0 16M");
      await driver.deleteSnapshot("base", "gold");
      expect(readdirSync(folderOf("base"))).toEqual(["disk.qcow2"]);
      for (const id of ["base", "two"]) await driver.delete(id);
      expect(read("one").equals(gold)).toBe(true);
    });

    it("is what a clone's job makes of a template, and of no other snapshot", async () => {
      const { driver, folderOf, read, gold } = await makeClones();
      const access = {
        driver: () => Promise.resolve(driver),
        notes: () => Promise.resolve({ set: () => Promise.resolve() }),
        withRoom: (work: (signal: AbortSignal) => Promise<void>) => work(new AbortController().signal),
      };
      for (const [clone, isTemplate] of [
        ["linked", true],
        ["full", undefined],
      ] as const) {
        const vm = { isTemplate, clone: { disks: [clone], isLinked: true } };
        const order = { task: { kind: "clone", name: "gold" }, disks: [{ volume: "base", driver: "qcow2" }], swap: null, vm };
        await carryOutVmJob({
          order,
          on: () => access,
          reportProgress: () => undefined,
          awaitSwap: () => Promise.resolve(),
        } as unknown as Job);
        expect([read(clone).equals(gold), readdirSync(folderOf(clone)).includes("disk.base")]).toEqual([
          true,
          clone === "linked",
        ]);
      }
    });

    it("does not exist if its job fails before the commit", async () => {
      const { driver } = await makeClones();
      await expect(driver.linkClone("base", "gold", "one", () => Promise.reject(new Error("cancelled")))).rejects.toThrow(
        "cancelled",
      );
      expect(await driver.has("one")).toBe(false);
    });

    it("gives a backup and a replica its whole disk, and is rolled back like any other", async () => {
      const { driver, folderOf, write, read } = await makeClones("one");
      await growImage(imageIn(folderOf("one")), 24 * MiB);
      for (const command of ["write -P 5 64k 4k", "write -z 2M 128k", "write -P 6 20M 4k"]) write("one", command);
      const present = read("one");
      await driver.takeSnapshot("one", "s");
      expect(readFileSync(join((await driver.openSnapshot("one", "s")).path, "disk.raw")).equals(present)).toBe(true);

      const [image, base] = await Promise.all([open(imageIn(folderOf("one"))), open(join(folderOf("one"), "disk.base"))]);
      const replica = Buffer.alloc(present.length);
      for await (const [index, bytes] of readQcow2(image, present.length, base)) bytes.copy(replica, index * chunkBytes);
      await Promise.all([image.close(), base.close()]);
      expect(replica.equals(present)).toBe(true);

      write("one", "write -P 7 0 24M");
      await driver.rollBack("one", "s");
      expect(read("one").equals(present)).toBe(true);
    });

    it("is refused if its base names another file", async () => {
      const { folderOf } = await makeClones("one");
      const base = join(folderOf("one"), "disk.base");
      await refuseChangedImage(imageIn(folderOf("one")));
      rmSync(base);
      run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", imageIn(folderOf("base")), base);
      await expect(refuseChangedImage(imageIn(folderOf("one")))).rejects.toThrow("names a backing file");
    });
  },
);
