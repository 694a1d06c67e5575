import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { syncPaths, unlessMissing } from "./host-files.ts";
import { runTool, ToolError } from "./tool.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-host-files-"));
afterAll(() => rmSync(folder, { recursive: true }));
for (const name of ["file", "a[1]*"]) writeFileSync(join(folder, name), "four");
symlinkSync("nowhere", join(folder, "dangling"));
symlinkSync("loop", join(folder, "loop"));

const readSize = (name: string) =>
  unlessMissing(join(folder, name), () => runTool("stat", ["-L", "-c", "%s", "--", join(folder, name)]));
const failToRead = () => Promise.reject(new ToolError("stat failed: Input/output error", 1));

it.each(["other", "f*", "no/such/folder", "dangling", "dangling/below"])("%s is missing", async (name) => {
  expect(await readSize(name)).toBeNull();
});

it.each(["loop", "loop/below", "file/below"])("%s cannot be read, which is not the same", async (name) => {
  await expect(readSize(name)).rejects.toThrow("stat failed");
});

it.each(["file", "a[1]*"])("an I/O error at %s does not pass for a missing file", async (name) => {
  expect(await readSize(name)).toBe("4");
  await expect(unlessMissing(join(folder, name), failToRead)).rejects.toThrow("Input/output error");
});

it("a folder that another node makes meanwhile is read", async () => {
  const path = join(folder, "late");
  const list = () => runTool("ls", ["--", path]).finally(() => mkdirSync(path, { recursive: true }));
  expect(await unlessMissing(path, list)).toBe("");
});

it("a file that cannot be synced does not pass for durable", async () => {
  await syncPaths([join(folder, "file"), folder]);
  // The kernel refuses fsync on this device.
  await expect(syncPaths(["/dev/null"])).rejects.toThrow(/sync.*\/dev\/null/);
});
