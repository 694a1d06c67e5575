import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { folderDriver } from "./folder.ts";
import { SharedDriver } from "./shared-folder.ts";
import { keepsSnapshots } from "./testing/content-story.ts";

function setUp(name: "folder" | "shared") {
  const dir = mkdtempSync(join(tmpdir(), "aether disks-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const root = join(dir, name === "folder" ? "volumes" : "aether-volumes");
  mkdirSync(root);
  return { root, driver: name === "folder" ? folderDriver(dir) : new SharedDriver(dir) };
}

it.each(["folder", "shared"] as const)("a %s volume has snapshots, is restored, and leaves nothing", async (name) => {
  const { root, driver } = setUp(name);
  await keepsSnapshots(driver);
  expect(readdirSync(root)).toEqual([]);
});

it.each([
  ["folder", ["v", "v@scratch/draft"], "v"],
  ["folder", ["v", "v@restored"], "v@restored"],
  ["folder", ["v@scratch/old", "v@restored"], "v@restored"],
  ["shared", ["v@scratch/old", "v@restored"], "v@restored"],
] as const)("after a crash in a restore, a %s volume with %j has the content of %s", async (name, folders, winner) => {
  const { root, driver } = setUp(name);
  for (const folder of folders) {
    mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, folder, folder.replace("/", "-")), "");
  }
  expect(await driver.has("v")).toBe(true);
  expect(readdirSync((await driver.attach("v", 1, "folder")).path)).toEqual([winner]);
});

it("a copy whose pause ends early is no snapshot", async () => {
  const { driver } = setUp("folder");
  await driver.attach("v", 1, "folder");
  await expect(driver.takeSnapshot("v", "s", (work) => work().then(() => Promise.reject(new Error("late"))))).rejects.toThrow(
    "late",
  );
  expect(await driver.listSnapshots("v")).toEqual([]);
});

it("a stage that another node has begun to delete does not become the volume", async () => {
  const { root, driver } = setUp("shared");
  const { path } = await driver.attach("v", 1, "folder");
  writeFileSync(join(path, "old"), "");
  // It has come as far as the file `a`.
  writeFileSync(join(root, "rm"), '#!/bin/sh\nfind "$3" -name a -delete; true', { mode: 0o755 });
  const restored = driver.replace("v", 1, "folder", async (stage) => {
    for (const name of ["a", "b"]) writeFileSync(join(stage.path, name), "");
    vi.stubEnv("PATH", `${root}:${process.env["PATH"]}`);
    await driver.deleteSnapshot("v", "s").finally(() => vi.unstubAllEnvs());
  });
  await expect(restored).rejects.toThrow("No such file");
  expect(readdirSync(path)).toEqual(["old"]);
});
