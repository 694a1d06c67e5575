/** The scripts of a copy in a volume at rest, whose links its workload has chosen. */
import { execFileSync, spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { toStreamOrder } from "@aether/core/internal/workloads/exec/order";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { folderDriver, volumeFolder } from "../drivers/folder.ts";
import { emptyView } from "../../link/view.ts";
import { TestNode } from "../../workloads/migration/testing/two-nodes.ts";
import { confined, execInVolume } from "./exec.ts";

const isRoot = process.getuid?.() === 0;
const canMount = spawnSync("unshare", ["--mount", ...(isRoot ? [] : ["--map-root-user"]), "true"]).status === 0;
const dataDir = mkdtempSync(join(tmpdir(), "aether-at-rest-"));
const id = "db.0.data";
const volume = volumeFolder(dataDir, id);
const outside = join(dataDir, "outside");
const source = join(dataDir, "source");
for (const folder of [volume, outside, source]) mkdirSync(folder, { recursive: true });
for (const file of [join(volume, "rows"), join(outside, "key"), join(source, "item"), join(source, "complete")])
  writeFileSync(file, "content");
symlinkSync(outside, join(volume, "link"));
afterAll(() => rmSync(dataDir, { recursive: true }));

async function copy(t: "download" | "upload", path: string): Promise<readonly [number, boolean]> {
  const things = { [`volume/${id}`]: { wanted: "kept", driver: "folder", index: 1, sizeBytes: 0 } };
  const sources = {
    node: "a1",
    dataDir,
    view: () => ({ ...emptyView, things }),
    runtimes: { driver: async () => folderDriver(dataDir) },
  };
  const { command } = toStreamOrder({ t, placement: "db.0", path, name: "new" }, "0");
  const run = await execInVolume(sources, { id, writes: t === "upload", kind: "container" }, command);
  run.stdin.end(execFileSync("tar", ["-cC", source, "item", "complete"]));
  const [code, archive] = await Promise.all([run.exited, text(run.stdout), text(run.stderr)]);
  return [code, archive.includes("content")];
}

it.skipIf(!canMount)("follows no link out of the volume, in either direction", async () => {
  expect(await copy("download", "./rows")).toEqual([0, true]);
  for (const path of ["./link/key", "./link"]) expect(await copy("download", path)).toEqual([3, false]);
  expect(await copy("upload", "./link/new")).toEqual([3, false]);
  expect(await copy("upload", ".")).toEqual([0, false]);
  expect([readdirSync(outside), readdirSync(volume)]).toEqual([["key"], ["link", "new", "rows"]]);
});

it.skipIf(!canMount)("follows none with a mount(8) that ignores nosymfollow", () => {
  const oldMount = 'mount() { command mount -n --bind -o ro "$5" "$6"; }';
  const namespaces = ["--mount", ...(isRoot ? [] : ["--map-root-user"])];
  const script = ["sh", "-ec", `${oldMount}\n${confined}`, "sh", volume, "ro", "--keep-groups", ""];
  const read = (path: string) => spawnSync("unshare", [...namespaces, ...script, "cat", path], { encoding: "utf8" });
  symlinkSync("rows", join(volume, "inner"));
  onTestFinished(() => rmSync(join(volume, "inner")));
  expect(read("rows").stdout).toBe("content");
  expect(read("inner").stdout).toBe("");
});

it.skipIf(!canMount || !isRoot)("writes as the owner of the volume", async () => {
  chownSync(volume, 4_321, 4_321);
  expect(await copy("upload", "./owned")).toEqual([0, false]);
  expect(statSync(join(volume, "owned")).uid).toBe(4_321);
  expect(await copy("download", ".")).toEqual([0, true]);
});

it.skipIf(!canMount)("an upload fails when a migration begins its last pass, and a download goes on", async () => {
  const node = new TestNode("a1");
  mkdirSync(volumeFolder(node.dataDir, id), { recursive: true });
  await node.start();
  onTestFinished(() => node.dispose());
  node.show({ [`volume/${id}`]: { wanted: "kept", driver: "folder", index: 1, sizeBytes: 0 } });
  const begin = (writes: boolean) => node.work.execInVolume({ id, writes, kind: "container" }, ["cat"]);
  const enter = (phase: string) =>
    node.show({ "volume-migration/0000aaaa": { phase, mode: "cold", roles: [], volumes: [{ id }] } });
  const early = await begin(true);
  const late = await begin(true);
  const download = await begin(false);
  enter("copying");
  early.stdin.end();
  expect(await early.exited).toBe(0);
  enter("sealing");
  for (const { stdin } of [late, download]) stdin.end();
  expect([await late.exited, await download.exited]).toEqual([137, 0]);
});
