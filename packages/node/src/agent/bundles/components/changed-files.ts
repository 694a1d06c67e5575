/**
 * A file of the role that somebody has changed may hold users' data, so a removal never loses it. If the role has added the file, it stays
 * where it is. If the host is to get its own file back at that path, the changed one moves to a folder that only root can enter.
 */
import { constants } from "node:fs";
import { copyFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { makeFolder, syncFile, syncFolder } from "@aether/system/internal/durable-file";
import type { HostChange, LauncherHost, Step } from "../launcher/component.ts";
import { changedFolder } from "../launcher/removal.ts";

/** What the role has written, by the paths on the host. */
export type PlacedFiles = ReadonlyMap<string, Pick<BundleFile, "digest">>;

export async function listChanged(host: LauncherHost, placed: PlacedFiles): Promise<readonly string[]> {
  const changed: string[] = [];
  for (const [path, { digest }] of placed) {
    const found = await host.inspect(path);
    if (found !== null && found.digest !== digest) changed.push(path);
  }
  return changed;
}

/** The file is compared again when the step runs, because a service may have written to it while it stopped. */
export function savingChanged(host: LauncherHost, placed: PlacedFiles, step: Step): Step {
  const save = async (path: string, change: HostChange): Promise<void> => {
    const found = await host.inspect(path);
    if (found === null || found.digest === placed.get(path)?.digest) return;
    // The digest is in the name, so that a later removal does not replace an earlier one's copy.
    const name = `${changedFolder}${path}.${found.digest.slice(7, 15)}`;
    const copy = join(host.root, name);
    await makeFolder(join(host.root, changedFolder), 0o700);
    await makeFolder(dirname(copy), 0o700);
    await copyFile(join(host.root, path), copy, constants.COPYFILE_FICLONE);
    await syncFile(copy);
    await syncFolder(dirname(copy));
    change.note(`${path} was changed after the installation: its content is now in ${name}`);
  };
  const saving = (change: HostChange): HostChange => ({
    ...change,
    remove: (path) => save(path, change).then(() => change.remove(path)),
    restore: (path, original) => save(path, change).then(() => change.restore(path, original)),
  });
  return { ...step, apply: (change) => step.apply(saving(change)) };
}
