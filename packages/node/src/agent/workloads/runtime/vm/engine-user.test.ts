import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { runTool } from "../tool.ts";
import {
  admitEngine,
  asUser,
  claimEngineUid,
  engineUidOf,
  findEngineUser,
  lendToEngine,
  makeEngineSocket,
} from "./engine-user.ts";

const user = await findEngineUser({ id: "db.0.1" });

it("machines whose ids give one number get different users, and keep them", async () => {
  const node = mkdtempSync(join(tmpdir(), "aether-node-"));
  onTestFinished(() => rmSync(node, { recursive: true }));
  const task = { id: "db.0.1" };
  const folders = ["a", "b", "c"].map((name) => join(node, `aether-${name}`));
  for (const folder of folders) mkdirSync(folder);
  const uids = await Promise.all(folders.map((folder) => claimEngineUid(task, folder)));
  expect(new Set(uids).size).toBe(3);
  expect(await Promise.all(folders.map((folder) => claimEngineUid(task, folder)))).toEqual(uids);
  for (const folder of folders) rmSync(folder, { recursive: true });
  mkdirSync(join(node, "aether-d"));
  expect(await claimEngineUid(task, join(node, "aether-d"))).toBe(engineUidOf(task));
});

describe.skipIf(user === null)("an engine without root", () => {
  const asEngine = (script: string, path: string) => runTool("setpriv", [...asUser(user!).slice(1), "sh", "-c", script, path]);

  async function arrange(): Promise<readonly [string, string]> {
    const runFolder = mkdtempSync(join(tmpdir(), "aether-run-"));
    const volume = mkdtempSync(join(tmpdir(), "aether-volume-"));
    onTestFinished(() => [runFolder, volume].forEach((folder) => rmSync(folder, { recursive: true })));
    await admitEngine(runFolder, user);
    writeFileSync(join(volume, "disk.raw"), "", { mode: 0o600 });
    return [runFolder, join(volume, "disk.raw")];
  }

  it("opens a disk only while that is lent to it, and cannot write in the run folder", async () => {
    const [runFolder, disk] = await arrange();
    await lendToEngine(runFolder, disk, (filename) => asEngine('printf written >"$0"', filename));
    expect(readFileSync(disk, "utf8")).toBe("written");
    for (const path of [disk, join(runFolder, "qmp")])
      await expect(asEngine(': >"$0"', path)).rejects.toThrow("Permission denied");
  });

  it("cannot give the agent a link in place of its socket", async () => {
    const [runFolder, disk] = await arrange();
    await expect(makeEngineSocket(runFolder, "nbd", async (path) => symlinkSync(disk, path))).rejects.toThrow("no socket nbd");
  });
});
