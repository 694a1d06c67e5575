import { lstatSync } from "node:fs";
import { join } from "node:path";
import { packFolder, type UsePacked } from "@aether/node/internal/workloads/artifacts/pack-folder";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";

/** `asCommit`: the tar file has what a git source would get of the folder. Throws a Failure. */
export async function withPackedFolder<T>(folder: string, use: UsePacked<T>, asCommit = false): Promise<T> {
  const only = asCommit ? await listCommittable(folder) : undefined;
  return packFolder(folder, use, { explain: faultText, only }).catch(throwAsFailure);
}

/**
 * What `git add -A` would commit of the folder: no ignored file, and no folder without a file. Undefined outside a working tree, or without
 * git.
 */
export async function listCommittable(folder: string): Promise<ReadonlySet<string> | undefined> {
  const words = ["-c", "core.fsmonitor=false", "ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const listed = await runToEnd("git", words, { cwd: folder, maxBuffer: 2 ** 28, timeout: 60_000 });
  if (listed.error !== null) return undefined;
  const paths = new Set<string>();
  // git still lists a tracked file that has been deleted, and its folder may be empty now.
  for (const file of listed.stdout
    .split("\0")
    .filter((each) => each !== "" && lstatSync(join(folder, each), { throwIfNoEntry: false }))) {
    const parts = file.split("/");
    for (let length = 1; length <= parts.length; length++) paths.add(parts.slice(0, length).join("/"));
  }
  return paths;
}
