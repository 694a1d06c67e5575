import { existsSync } from "node:fs";
import { chmod, mkdir, mkdtemp, readFile, rm, symlink, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { folderDriver } from "../drivers/folder.ts";
import { listWatchedVolumes, deleteIfOnlyImageFiles, holdsOnlyImageFiles, noteImageFiles } from "./image-files.ts";
import { emptyView } from "../../link/view.ts";
import { Launcher } from "../../workloads/runtime/launcher.ts";
import { dataDirOf, taskOf } from "../../workloads/runtime/testing/task.ts";
import { Replicator } from "../replication/replicator.ts";

const id = "worker.0.image-data";

async function filled({ isNoted = true } = {}) {
  const dataDir = await mkdtemp(join(tmpdir(), "image-files-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const disks = folderDriver(dataDir);
  const { path: place } = await disks.attach(id, 0, "folder");
  const file = join(place, "conf", "settings");
  await mkdir(join(place, "conf"));
  await writeFile(file, "one");
  await utimes(file, 1_000, 1_000);
  await symlink("/usr", join(place, "link"));
  if (isNoted) await noteImageFiles(place);
  return { dataDir, disks, place, file };
}

it("the image's files are no data, whatever their modes, and go with a volume that has left the node", async () => {
  const { disks, place, file } = await filled();
  await chmod(file, 0o600);
  expect(await holdsOnlyImageFiles(place)).toBe(true);
  await deleteIfOnlyImageFiles(disks, id, place);
  expect(existsSync(place)).toBe(false);
});

it.each<[string, (file: string) => Promise<void>]>([
  ["a new file", (file) => writeFile(`${file}.new`, "")],
  ["a new folder", (file) => mkdir(`${file}.d`)],
  ["a change that keeps a file's size", (file) => writeFile(file, "two")],
  ["a deleted file", (file) => rm(file)],
])("%s is data, which stays", async (_change, change) => {
  const { disks, place, file } = await filled();
  await change(file);
  expect(await holdsOnlyImageFiles(place)).toBe(false);
  await deleteIfOnlyImageFiles(disks, id, place);
  expect(existsSync(place)).toBe(true);
});

it("files without a note are data, and so is a folder that cannot be read", async () => {
  const { place } = await filled({ isNoted: false });
  expect([await holdsOnlyImageFiles(place), await holdsOnlyImageFiles(`${place}-absent`)]).toEqual([false, false]);
});

it("only a volume whose order asks for it is watched", async () => {
  const { place } = await filled();
  const entry = { name: "image-data", path: "/data", fill: "image", driver: "folder", sizeBytes: 0 } as const;
  const task = taskOf(
    { volumes: [entry] },
    { workload: "worker", slot: "0", volumes: { "image-data": { type: "folder", path: place } } },
  );
  onTestFinished(() => rm(dataDirOf(task), { recursive: true }));
  const watchedUnder = (order: object) => listWatchedVolumes({ ...emptyView, things: { [`volume/${id}`]: order } }, task);
  expect(watchedUnder({ wanted: "kept" })).toEqual([]);
  const [watched] = watchedUnder({ wanted: "kept", isWatched: true });
  expect([watched?.volume, await watched?.holdsOnlyImageFiles()]).toEqual([id, true]);
});

it.each([
  ["nothing aside", false],
  ["the last writes aside", true],
])("the node that a renewed volume has left sets %s", async (_what, isWritten) => {
  const { dataDir, disks, place, file } = await filled();
  if (isWritten) await writeFile(file, "two");
  const ignore = (): void => undefined;
  const replicator = new Replicator({
    node: "a1",
    dataDir,
    launcher: new Launcher(dataDir),
    driver: async () => disks,
    tasks: () => [],
    view: () => emptyView,
    onChange: ignore,
    log: { info: ignore, warn: ignore },
  });
  onTestFinished(() => replicator.close());
  const holders = { primary: "a2", replica: null, superseded: false, promoting: false, promoted: { generation: 1, index: 9 } };
  replicator.obey(new Map([[id, { wanted: "kept", index: 9, driver: "folder", sizeBytes: 0, holders }]]));
  await replicator.idle(id);
  const { leftovers } = replicator.states[`volume/${id}`]!;
  const kept = await Promise.all(leftovers.map((folder) => readFile(join(folder, "conf", "settings"), "utf8")));
  expect([existsSync(place), kept]).toEqual([false, isWritten ? ["two"] : []]);
});
