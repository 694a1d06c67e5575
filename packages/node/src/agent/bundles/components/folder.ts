/** A folder that holds exactly the bundle's files. Helm and pip read all that is in theirs, so one file too many is drift too. */
import { join, relative } from "node:path";
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { ifMissing } from "@aether/system/internal/durable-file";
import { listTree } from "@aether/system/internal/list-tree";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { LauncherHost, Step } from "../launcher/component.ts";
import { planFile } from "../launcher/steps.ts";

export interface FolderFile {
  /** Relative to the folder. */
  readonly path: string;
  readonly file: BundleFile;
  readonly mode?: number;
}

/** One step for the whole folder, or none: each step is an event in the cluster's log. */
export async function planFolder(host: LauncherHost, folder: string, files: readonly FolderFile[]): Promise<readonly Step[]> {
  const top = join(host.root, folder);
  const wanted = new Set(files.map(({ path }) => path));
  const found = await listTree(top).catch(ifMissing([]));
  const surplus = found
    .flatMap((entry) => (entry.isDirectory() ? [] : relative(top, join(entry.parentPath, entry.name))))
    .filter((path) => !wanted.has(path))
    .toSorted();
  const writes = new Map<string, Step>();
  for (const { path, file, ...options } of files)
    for (const step of await planFile(host, `${folder}/${path}`, file, options)) writes.set(path, step);
  const acts = [
    ...(writes.size > 0 ? [`write ${someOf([...writes.keys()], 3)}`] : []),
    ...(surplus.length > 0 ? [`remove ${someOf(surplus, 3)}`] : []),
  ];
  const apply: Step["apply"] = async (change) => {
    for (const path of surplus) await change.remove(`${folder}/${path}`);
    for (const step of writes.values()) await step.apply(change);
  };
  return acts.length === 0 ? [] : [{ text: `${folder} is not as the bundle says: ${acts.join("; ")}`, apply }];
}

/** The files whose names begin with `prefix`, by the rest of their names. */
export const filesBelow = (files: readonly BundleFile[], prefix: string): readonly FolderFile[] =>
  files.flatMap((file) => (file.name.startsWith(prefix) ? { path: file.name.slice(prefix.length), file } : []));
