/** Folder volumes on real file systems. */
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { mountSmallDisk, whyNoSmallDisk } from "../../../testing/small-disk.ts";
import { measureFolders } from "../bid/meter.ts";
import type { Task } from "../runtime/runtime.ts";
import { DiskPressure } from "./disk-pressure.ts";

const MiB = 2 ** 20;

function mountDisk(path = mkdtempSync(join(tmpdir(), "aether-disk-"))): string {
  const disk = mountSmallDisk(path, 100);
  onTestFinished(() => {
    disk.unmount();
    rmSync(path, { recursive: true });
  });
  return path;
}

describe.skipIf(whyNoSmallDisk() !== null)("a folder volume", () => {
  it.each([true, false])(
    "that is alone and about to fill the disk is stopped if protect_disk says so: %s",
    async (isProtected) => {
      const dataDir = mountDisk();
      const volumes = [{ name: "data", driver: "folder", sizeBytes: 8 * MiB }];
      const task = { workload: "db", slot: "0", tenant: null, template: { volumes } } as unknown as Task;
      const pressure = new DiskPressure(
        dataDir,
        async () => [],
        { orderOf: () => undefined, measuredBytes: () => undefined },
        undefined,
        () => isProtected,
      );
      mkdirSync(join(dataDir, "volumes/db.0.data"), { recursive: true });
      const isStoppedAfter = async (mebibytes: number): Promise<boolean> => {
        appendFileSync(join(dataDir, "volumes/db.0.data/file"), Buffer.alloc(mebibytes * MiB));
        return (await pressure.findEvictions([task])).length > 0;
      };
      expect([await isStoppedAfter(96), await isStoppedAfter(3)]).toEqual([false, isProtected]);
      expect((await pressure.findRefusal(task, () => [])) !== null).toBe(isProtected);
    },
  );

  it("without a size is stopped beside a member for what it has taken since the disk had room, and not for what it holds", async () => {
    const dataDir = mountDisk();
    const held: Record<string, number> = { "db.0.data": 70 * MiB, "web.0.data": MiB };
    const volumes = [{ name: "data", driver: "folder", sizeBytes: 0 }];
    const tasks = ["db", "web"].map(
      (workload) => ({ workload, slot: "0", tenant: null, template: { volumes } }) as unknown as Task,
    );
    const pressure = new DiskPressure(
      dataDir,
      async () => [],
      { orderOf: () => undefined, measuredBytes: (id) => held[id] },
      dataDir,
    );
    for (const [id, bytes] of Object.entries(held)) {
      mkdirSync(join(dataDir, "volumes", id), { recursive: true });
      writeFileSync(join(dataDir, "volumes", id, "file"), Buffer.alloc(bytes));
    }
    expect(await pressure.findEvictions(tasks)).toEqual([]);
    appendFileSync(join(dataDir, "volumes/web.0.data/file"), Buffer.alloc(26 * MiB));
    expect(await pressure.findEvictions(tasks)).toMatchObject([{ task: { workload: "web" } }]);
  });

  it("on an overlay of two file systems has its size, without what is mounted inside it", async () => {
    const lower = mountDisk();
    const top = mountDisk();
    for (const name of ["upper", "work", "root"]) mkdirSync(join(top, name));
    const options = `lowerdir=${lower},upperdir=${top}/upper,workdir=${top}/work,xino=off`;
    execFileSync("mount", ["-t", "overlay", "-o", options, "overlay", join(top, "root")]);
    const volume = join(top, "root/volume");
    writeFileSync(join(mountDisk(join(volume, "a [mount]")), "file"), Buffer.alloc(MiB));
    writeFileSync(join(volume, "file"), Buffer.alloc(2 * MiB));
    expect((await measureFolders([volume])).get(volume)).toBe(2 * MiB);
  });
});
