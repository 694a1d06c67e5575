import { existsSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { dataDirOf, taskOf } from "../testing/task.ts";
import { emptyView } from "../../../link/view.ts";
import { keptImagesOf } from "../../tasks/view.ts";
import { Images } from "./images.ts";
import { podmanImages } from "./podman-images.ts";

it("the image of a task that stays is kept as long as the task, also by the next agent", async () => {
  const hex = "a".repeat(64);
  const task = taskOf({ kind: "container", stay: true, image: { digest: `sha256:${hex}`, name: "image.tar" } });
  const dataDir = dataDirOf(task);
  const record = join(dataDirOf(task), "images", hex);
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  mkdirSync(dirname(record));
  writeFileSync(record, `${hex} found\n`);
  await new Images(dataDir).idOf(task);
  utimesSync(record, 0, 0);
  await new Images(dataDir).removeUnused();
  expect(existsSync(record)).toBe(true);
  rmSync(task.folder, { recursive: true });
  // However long it was pinned, the next revision's task finds it.
  await new Images(dataDir).removeUnused();
  expect(existsSync(record)).toBe(true);
  utimesSync(record, 0, 0);
  await new Images(dataDir).removeUnused();
  expect(existsSync(record)).toBe(false);
});

it("an image without a container is kept while the view names it, for a later release or for a successor", async () => {
  const dataDir = dataDirOf(taskOf());
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const hexOf = (digit: string): string => digit.repeat(64);
  const records = [`${hexOf("a")}.shop`, hexOf("b"), hexOf("c")].map((name) => join(dataDir, "images", name));
  mkdirSync(join(dataDir, "images"));
  for (const record of records) {
    writeFileSync(record, `${hexOf("d")} found\n`);
    utimesSync(record, 0, 0);
  }
  const things = {
    "pinned-image/1": { digest: `sha256:${hexOf("a")}` },
    "successor/db.0": { image: { reference: `registry.example/db@sha256:${hexOf("b")}` } },
  };
  await new Images(dataDir).removeUnused(keptImagesOf({ ...emptyView, things }));
  expect(records.map((record) => existsSync(record))).toEqual([true, true, false]);
});

it.each([
  ["reading manifest sha256:1 in registry.example/web: manifest unknown", /drop a digest once its tag has moved/],
  ["reading manifest sha256:1 in registry.example/web: unauthorized", /if the image is private/],
])("the failed pull %j gets its own hint", async (said, hint) => {
  const task = taskOf({ kind: "container", image: { reference: `registry.example/web@sha256:${"a".repeat(64)}` } });
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  const store = { ...podmanImages, listIds: async () => "", pull: () => Promise.reject(new Error(said)) };
  await expect(new Images(dataDirOf(task), store).idOf(task)).rejects.toThrow(hint);
});

it("asks the engine about an image once, however many containers start from it", async () => {
  const id = "d".repeat(64);
  const task = taskOf({ kind: "container", image: { reference: `registry.example/web@sha256:${"a".repeat(64)}` } });
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  const describe = vi.fn<typeof podmanImages.describe>(async () => ({ id, processor: "amd64", config: {} }));
  const images = new Images(dataDirOf(task), { ...podmanImages, listIds: async () => "", pull: async () => id, describe });
  for (let start = 0; start < 3; start++) await images.describe(task);
  expect(describe).toHaveBeenCalledOnce();
});
