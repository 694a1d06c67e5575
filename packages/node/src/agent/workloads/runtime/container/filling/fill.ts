/** What a container's volumes get before it starts: docs/internals/storage.md. */
import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { fillingNames, isReader } from "@aether/core/internal/workloads/spec/storage";
import { removeTree } from "../../remove-tree.ts";
import type { Task } from "../../runtime.ts";
import { appendNote, logName } from "../../log-format.ts";
import { failureMessage, runTool } from "../../tool.ts";
import { fillVolume, finishFill } from "./first-fill.ts";
import { withImageFolder, type Image } from "./image-files.ts";
import { canSetOwners } from "./open-folder.ts";
import { withParts } from "./parts.ts";
import { readManifest, stageSeed, updateFiles, writeManifest } from "./seed.ts";
import { noteImageFiles } from "../../../../storage/volumes/image-files.ts";
import { isImageVolume } from "@aether/core/internal/workloads/names/image-volume";

type Entry = Task["template"]["volumes"][number];

interface Filling {
  readonly task: Task;
  readonly entry: Entry;
  /** The volume's folder. */
  readonly volume: string;
}

/** The last start on each volume that is filled, by its folder. */
const lastStarts = new Map<string, Promise<unknown>>();

const folderOf = (task: Task, { name }: Entry): string => task.volumes[name]?.path ?? "";
const partsOf = ({ template }: Task, { name }: Entry) =>
  (template.container?.volumeMounts ?? []).filter(({ volume }) => volume === name);

/** `run` gets the task with each volume's `isOwned` as the filling has left it. Starts take turns, so none sees a volume half filled. */
export function withFilledVolumes(task: Task, image: Image, run: (task: Task) => Promise<void>): Promise<void> {
  const folders = task.template.volumes.map((entry) => folderOf(task, entry));
  const earlier = Promise.allSettled(folders.flatMap((folder) => lastStarts.get(folder) ?? []));
  const started: Promise<void> = earlier
    .then(() => fillAndRun(task, image, run))
    .finally(() => {
      for (const folder of folders) if (lastStarts.get(folder) === started) lastStarts.delete(folder);
    });
  for (const folder of folders) lastStarts.set(folder, started);
  return started;
}

async function fillAndRun(task: Task, image: Image, run: (task: Task) => Promise<void>): Promise<void> {
  const volumes = { ...task.volumes };
  for (const entry of task.template.volumes) {
    const disk = task.volumes[entry.name];
    if (disk === undefined) continue;
    const isGiven = isReader(entry) ? undefined : await fill({ task, entry, volume: disk.path }, image);
    const mayOwn = entry.owner === undefined && entry.readOnly !== true;
    if (isGiven !== undefined) volumes[entry.name] = { ...disk, isOwned: !(isGiven && mayOwn) };
  }
  await withParts(task, () => run({ ...task, volumes }));
  for (const entry of task.template.volumes.filter(({ seed, readOnly }) => seed !== undefined && readOnly !== true)) {
    const manifest = await readManifest(folderOf(task, entry));
    // The container runs, so a failure must not fail its start. The next start then gives the files to its user once more.
    if (manifest?.isNew === true) await failureMessage(writeManifest(folderOf(task, entry), { ...manifest, isNew: false }));
  }
}

/** Returns whether the container's user is to get the volume. Undefined leaves that to the rule of plain volumes. */
async function fill(filling: Filling, image: Image): Promise<boolean | undefined> {
  const { task, entry, volume } = filling;
  const { draft, committed, replacing } = fillingNames;
  // An agent without root may be unable to read a volume that a container's user owns. That one is not empty.
  const find = (...test: readonly string[]) =>
    runTool("find", [`${volume}/`, "-mindepth", "1", "-maxdepth", "1", ...test], { timeout: 30_000 }).catch(() => "unreadable");
  const unfinished = await find("(", "-name", committed, "-o", "-name", replacing, ")", "-printf", "%f\\n");
  if (unfinished.includes(replacing))
    throw new Error(
      `the import into its volume ${entry.name} was interrupted; repeat it: aether import data APPLICATION --replace`,
    );
  if (unfinished.includes(committed)) await finishFill(volume);
  if (entry.fill === undefined && entry.seed === undefined && partsOf(task, entry).length === 0) return undefined;
  const isEmpty = (await find("!", "-name", draft, "-printf", "x", "-quit")) === "";
  if (entry.seed !== undefined) return fillFromSeed(filling, entry.seed, isEmpty);
  if (!isEmpty) return false;
  if (entry.fill === undefined) return true;
  const isGiven = await fillFromImage(filling, image);
  // Without the note the files count as data, so a failure need not stop the start.
  if (isImageVolume(entry)) await failureMessage(noteImageFiles(volume));
  return isGiven;
}

/** A folder that the image has prepared for a user keeps that owner. Docker would leave any other to root, also if the container is not root. */
async function fillFromImage({ task, entry, volume }: Filling, image: Image): Promise<boolean> {
  const isUnclaimed = (await stat(volume)).uid === process.getuid?.();
  const copy = async (staged: string | undefined): Promise<boolean> => {
    if (staged === undefined) return isUnclaimed;
    const { uid, gid, mode } = await stat(staged);
    const isBare = (await runTool("find", [staged, "-maxdepth", "0", "-empty"])) !== "";
    if (isBare && uid === 0 && gid === 0 && (mode & 0o7777) === 0o755) return isUnclaimed;
    await fillVolume(volume, staged, { owner: entry.owner === undefined, mode: entry.mode === undefined });
    return !canSetOwners();
  };
  return withStage(task, (stage) => withImageFolder({ task, image, path: entry.path, stage }, copy));
}

async function fillFromSeed(
  { task, entry, volume }: Filling,
  seed: NonNullable<Entry["seed"]>,
  isEmpty: boolean,
): Promise<boolean> {
  const before = await readManifest(volume);
  if (before?.digest === seed.digest) return before.isNew;
  if (before === undefined && !isEmpty) {
    report(task, `the volume ${entry.name} had data before it had a seed, so it gets none of that seed's files`);
    return false;
  }
  return withStage(task, async (stage) => {
    const { folder, manifest } = await stageSeed(task, entry.name, seed, stage);
    if (before === undefined) {
      const { uid, gid } = await stat(volume);
      if (entry.owner !== undefined) await runTool("chown", ["-hR", `+${uid}:+${gid}`, "--", folder]);
      await fillVolume(volume, folder, { owner: false, mode: false });
      return true;
    }
    for (const path of await updateFiles(volume, folder, before, manifest))
      report(task, `${JSON.stringify(path)} was changed in the volume ${entry.name}, so its seed's version is not applied`);
    await writeManifest(volume, { ...manifest, isNew: before.isNew });
    return before.isNew;
  });
}

async function withStage<T>({ folder }: Task, work: (stage: string) => Promise<T>): Promise<T> {
  const stage = join(folder, "filling");
  await removeTree(stage);
  await mkdir(stage, 0o700);
  try {
    return await work(stage);
  } finally {
    await removeTree(stage);
  }
}

/** In the instance's own output, where its operator looks first. */
const report = ({ folder }: Task, text: string): void => appendNote(join(folder, logName), text);
