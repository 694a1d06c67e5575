/** What a rollback keeps, on real folders and images. A restore from a backup is in testing/backup-story.ts. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { describe, expect, it, onTestFinished } from "vitest";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { has } from "../../workloads/runtime/vm/testing/guests.ts";
import { folderDriver } from "../drivers/folder.ts";
import { imageIn, Qcow2Driver } from "../drivers/qcow2.ts";
import { startJob } from "./testing/backup-story.ts";

const volume = "story.0.data";
const MiB = 2 ** 20;
const kept = { name: "kept", volumes: [volume] };

async function setUp<Driver extends DiskDriver>(name: JobOrder["driver"], driverIn: (folder: string) => Driver) {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-jobs-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const driver = driverIn(folder);
  const { path } = await driver.attach(volume, MiB, "folder");
  const setting = { folder, driver, instance: () => undefined };
  const rollBack = (snapshot: string, changes: Partial<JobOrder> = {}) =>
    startJob(setting, { kind: "rollback", name: snapshot }, { driver: name, ...changes }).outcome;
  return { driver, path, rollBack };
}

describe("a folder", () => {
  async function changedAfterSnapshot() {
    const { driver, path, rollBack } = await setUp("folder", folderDriver);
    const file = join(path, "file");
    fs.writeFileSync(file, "first");
    await driver.takeSnapshot(volume, "one");
    fs.writeFileSync(file, "second");
    return { driver, path, rollBack, file };
  }

  it("is kept without a copy, and a repeated job keeps what the first attempt has replaced", async () => {
    const { path, rollBack, file } = await changedAfterSnapshot();
    const { ino } = fs.statSync(file);
    for (let attempts = 0; attempts < 2; attempts++)
      expect(await rollBack("one", { keepAs: "kept" })).toEqual({ kept, snapshots: ["one", "kept"] });
    expect([fs.readFileSync(file, "utf8"), fs.statSync(`${path}@snapshots/kept/data/file`).ino]).toEqual(["first", ino]);
    await rollBack("kept");
    expect(fs.readFileSync(file, "utf8")).toBe("second");
  });

  it("is kept also if the agent dies after the commit, and no sooner", async () => {
    const { driver, path } = await changedAfterSnapshot();
    fs.mkdirSync(`${path}@snapshots/kept`);
    expect((await driver.listSnapshots(volume)).map(({ name }) => name)).toEqual(["one"]);
    fs.mkdirSync(`${path}@restored`);
    await driver.attach(volume, MiB, "folder");
    expect([fs.readdirSync(path), fs.readFileSync(`${path}@snapshots/kept/data/file`, "utf8")]).toEqual([[], "second"]);
  });

  it("is reported and comes back if the agent dies after the commit, and its next attempt fails early", async () => {
    const { path, rollBack, file } = await changedAfterSnapshot();
    fs.mkdirSync(`${path}@snapshots/kept`);
    fs.mkdirSync(`${path}@restored`);
    expect(await rollBack("gone", { keepAs: "kept" })).toMatchObject({ kept, fault: expect.stringContaining("gone") });
    expect(await rollBack("kept")).not.toHaveProperty("fault");
    expect(fs.readFileSync(file, "utf8")).toBe("second");
  });

  it("is kept by a machine's revert", async () => {
    const { rollBack } = await changedAfterSnapshot();
    const disks = [{ volume, driver: "folder", sizeBytes: MiB }] as const;
    const vm = { instance: "story.0", revision: 1, disks: [volume] };
    expect((await rollBack("one", { keepAs: "kept", disks, vm })).kept).toEqual(kept);
  });
});

describe.skipIf(!has("qemu-img"))("a qcow2 image", { timeout: 60_000 }, () => {
  async function changedAfterSnapshot() {
    const { driver, path, rollBack } = await setUp("qcow2", (folder) => new Qcow2Driver(folderDriver(folder)));
    const image = imageIn(path);
    const io = (command: string) => execFileSync("qemu-io", ["-c", command, image]);
    execFileSync("qemu-img", ["create", "-f", "qcow2", image, "2M"]);
    io("write -P 1 0 1M");
    await driver.takeSnapshot(volume, "one");
    io("write -P 2 0 2M");
    return { driver, image, io, rollBack };
  }

  it("is kept, and comes back", async () => {
    const { io, rollBack } = await changedAfterSnapshot();
    expect((await rollBack("one", { keepAs: "kept" })).kept).toEqual(kept);
    io("read -P 1 0 1M");
    await rollBack("kept");
    io("read -P 2 0 2M");
  });

  it("that is restored from a smaller disk has none of its old data beyond that", async () => {
    const { driver, io } = await changedAfterSnapshot();
    await driver.replace(volume, MiB, "folder", async ({ path }) =>
      fs.writeFileSync(join(path, "disk.raw"), Buffer.alloc(MiB, 3)),
    );
    io("read -P 0 1M 1M");
  });

  it("stays as it is if the swap lacks room, with an undo or without", async () => {
    const { driver, io, rollBack } = await changedAfterSnapshot();
    const pool = {
      name: "the disk",
      totalBytes: 2 ** 30,
      freeBytes: MiB / 2,
      reserveBytes: 0,
      usedBy: new Map(),
      lostSnapshots: [],
    };
    Object.assign(driver, { measurePool: () => Promise.resolve(pool) });
    const outcome = {
      kept: { name: "kept", volumes: [], whyNot: expect.stringContaining("the disk has no room for the old data") },
      snapshots: ["one"],
    };
    const fault = expect.stringContaining("No data has changed");
    expect(await rollBack("one", { keepAs: "kept", mustKeep: true, swap: null })).toEqual({ ...outcome, fault });
    io("read -P 2 0 2M");
    const overfull = expect.stringContaining("the disk has no room for the new data in the image");
    expect(await rollBack("one", { keepAs: "kept" })).toEqual({ ...outcome, fault: overfull });
    io("read -P 2 0 2M");
    pool.freeBytes = 2 * MiB;
    expect(await rollBack("one")).toEqual({ snapshots: ["one"] });
    io("read -P 1 0 1M");
  });
});
