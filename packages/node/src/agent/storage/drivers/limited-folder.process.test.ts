/** Folder volumes whose size is a limit, on real XFS in a file. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { mountSmallDisk, whyNoSmallDisk } from "../../../testing/small-disk.ts";
import { isInstalled, runTool } from "../../workloads/runtime/tool.ts";
import { correctUsedBytes, folderDriver, volumeFolder, volumesFolder } from "./folder.ts";
import { mountVolumes, unmountVolumes } from "./limited-folder.ts";
import { keepsSnapshots } from "./testing/content-story.ts";

const MiB = 2 ** 20;
const id = "db.0.data";

/** With `diskMiB` the data folder is a disk of its own. Each test ends by checking that no mount and no loop device is left. */
function setUp(diskMiB?: number) {
  const dataDir = mkdtempSync(join(tmpdir(), "aether limits-"));
  const disk = diskMiB === undefined ? undefined : mountSmallDisk(dataDir, diskMiB);
  onTestFinished(async () => {
    await unmountVolumes(volumesFolder(dataDir));
    await expect.poll(() => runTool("losetup", ["--list", "--output", "BACK-FILE"])).not.toContain(dataDir);
    disk?.unmount();
    rmSync(dataDir, { recursive: true });
  });
  const driver = folderDriver(dataDir, { isLimited: true, ownsHost: true });
  const place = volumeFolder(dataDir, id);
  return {
    dataDir,
    disk,
    driver,
    place,
    attach: (mebibytes = 8) => driver.attach(id, mebibytes * MiB, "folder"),
    write: (name: string, text = name) => writeFileSync(join(place, name), text, { flush: true }),
    allocate: (mebibytes: number) => runTool("fallocate", ["--length", `${mebibytes}MiB`, join(place, "big")]),
  };
}

describe.skipIf(!isInstalled("mkfs.xfs") || whyNoSmallDisk("ext4") !== null)("a folder with a limit", { timeout: 60_000 }, () => {
  it("begins empty, holds its size and no more, and grows while it is mounted", async () => {
    const { driver, place, attach, allocate } = setUp();
    await attach();
    expect(readdirSync(place)).toEqual([]);
    for (const mebibytes of [8, 100, 230, 700]) {
      await driver.maintain(id, mebibytes * MiB);
      await allocate(mebibytes);
      expect(await correctUsedBytes(place, 0)).toBeGreaterThan((0.97 * mebibytes - 2) * MiB);
      await expect(
        runTool("fallocate", ["--length", `${Math.ceil(0.03 * mebibytes) + 2}MiB`, join(place, "more")]),
      ).rejects.toThrow("No space left");
      for (const name of ["big", "more"]) rmSync(join(place, name));
    }
  });

  it("has snapshots, is restored, and leaves nothing", async () => {
    const { dataDir, driver } = setUp();
    await keepsSnapshots(driver);
    expect(readdirSync(volumesFolder(dataDir))).toEqual([]);
  });

  it("takes writes on a full disk, also after a trim", async () => {
    const { disk, driver, place, attach } = setUp(400);
    await attach();
    await runTool("fstrim", [place]);
    await driver.maintain(id, 8 * MiB);
    disk?.fill();
    writeFileSync(join(place, "file"), Buffer.alloc(7 * MiB, 1), { flush: true });
    await runTool("sync", ["--file-system", place]);
    await expect(driver.maintain(id, 900 * MiB)).rejects.toThrow("has no room to reserve");
  });

  it("is mounted again after a boot, and after its file system has shut down", async () => {
    const { dataDir, place, attach, write } = setUp();
    await attach();
    write("kept");
    for (const point of [place, `${place}@disk/mount`]) execFileSync("umount", [point]);
    await mountVolumes(volumesFolder(dataDir));
    expect(readdirSync(place)).toEqual(["kept"]);
    await runTool("xfs_io", ["-x", "-c", "shutdown", place]);
    await attach();
    expect(readdirSync(place)).toEqual(["kept"]);
  });

  it("is never formatted again or taken for empty when it is damaged, and a rollback cures it", async () => {
    const { dataDir, driver, place, attach, write } = setUp();
    await attach();
    write("kept");
    await driver.takeSnapshot(id, "good");
    for (const point of [place, `${place}@disk/mount`]) execFileSync("umount", [point]);
    // Another process's mount namespace may still have the file system, and a new mount would then share it without reading the image.
    await expect.poll(() => runTool("losetup", ["--list", "--output", "BACK-FILE"]), { timeout: 30_000 }).not.toContain(dataDir);
    writeFileSync(`${place}@disk/image`, Buffer.alloc(MiB), { flag: "r+" });
    await mountVolumes(volumesFolder(dataDir));
    await expect(attach()).rejects.toThrow("mount failed");
    await expect(driver.takeSnapshot(id, "empty")).rejects.toThrow("is missing");
    expect([existsSync(place), await driver.has(id)]).toEqual([false, true]);
    await driver.rollBack(id, "good");
    expect(readdirSync(place)).toEqual(["kept"]);
  });

  it("finishes a restore that was committed before a crash", async () => {
    const { dataDir, driver, place, attach, write } = setUp();
    await attach();
    write("old");
    writeFileSync(join((await driver.attach("other", 8 * MiB, "folder")).path, "new"), "");
    await unmountVolumes(volumesFolder(dataDir));
    renameSync(`${volumeFolder(dataDir, "other")}@disk`, `${place}@restored@disk`);
    await mountVolumes(volumesFolder(dataDir));
    expect(readdirSync(place)).toEqual(["new"]);
  });

  it("keeps the data that a restore replaces, without its reserve, and can go back to it", async () => {
    const { driver, place, attach, write } = setUp();
    await attach(500);
    write("old");
    await driver.replace(id, 500 * MiB, "folder", () => driver.keepAtNextSwap(id, "before"));
    expect([readdirSync(place), await driver.listSnapshots(id)]).toMatchObject([[], [{ name: "before" }]]);
    expect(512 * statSync(`${place}@snapshots/before/data@disk/image`).blocks).toBeLessThan(100 * MiB);
    await driver.rollBack(id, "before");
    expect(readdirSync(place)).toEqual(["old"]);
  });

  it("is set aside as plain files, and a promotion that does not fit becomes a plain folder", async () => {
    const { dataDir, driver, place, attach, write } = setUp();
    await attach();
    write("last", "a write that no copy has");
    await driver.replaceAtAnySize(id, 8 * MiB, async (stage) => writeFileSync(join(stage, "big"), Buffer.alloc(12 * MiB)));
    const aside = readdirSync(volumesFolder(dataDir)).find((name) => name.includes("@aside-")) ?? "";
    expect(readFileSync(join(volumesFolder(dataDir), aside, "last"), "utf8")).toBe("a write that no copy has");
    expect([readdirSync(place), existsSync(`${place}@disk`)]).toEqual([["big"], false]);
  });

  it("stays plain if it was, until its data is replaced", async () => {
    const { dataDir, driver, attach, allocate } = setUp();
    await folderDriver(dataDir, { isLimited: true }).attach(id, 8 * MiB, "folder");
    await attach();
    await allocate(12);
    await driver.replace(id, 8 * MiB, "folder", () => Promise.resolve());
    await expect(allocate(12)).rejects.toThrow("No space left");
  });

  it("is plain on a host that cannot make a file system", async () => {
    const { dataDir, attach } = setUp();
    writeFileSync(join(dataDir, "mkfs.xfs"), "#!/bin/sh\nexit 1", { mode: 0o755 });
    vi.stubEnv("PATH", `${dataDir}:${process.env["PATH"]}`);
    await attach().finally(() => vi.unstubAllEnvs());
    expect(readdirSync(volumesFolder(dataDir))).toEqual([id]);
  });
});
