import { lstatSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ignoreFile } from "@aether/core/internal/workloads/spec/archives";
import { holdsSecret, ignoredSecretFault } from "@aether/core/internal/workloads/spec/secret-files";
import type { Entry } from "@aether/node/internal/agent/workloads/archive/entries";
import { InputFault } from "@aether/node/internal/base/process/input-fault";
import { packFolder, type UsePacked } from "@aether/node/internal/workloads/artifacts/pack-folder";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";

/** `asCommit`: the tar file has what a git source would get of the folder. Throws a Failure. */
export async function withPackedFolder<T>(folder: string, use: UsePacked<T>, asCommit = false): Promise<T> {
  const only = asCommit ? await listCommittable(folder) : undefined;
  const checkAndUse: UsePacked<T> = async (file, entries) => {
    await refuseIgnoredSecrets(folder, entries);
    return use(file, entries);
  };
  return packFolder(folder, checkAndUse, { explain: faultText, only }).catch(throwAsFailure);
}

/** `.gitignore` also names what a build makes, so it cannot decide what is packed. But a secret that it names must reach no viewer. */
async function refuseIgnoredSecrets(folder: string, entries: readonly Entry[]): Promise<void> {
  const secrets: string[] = [];
  for (const { path, type, bytes } of entries)
    if (type === "file" && (await holdsSecret(path, bytes, () => readFile(join(folder, path), "latin1")))) secrets.push(path);
  if (secrets.length === 0) return;
  const [ignored] = (await listByGit(folder, ["--others", "--ignored", "--", ...secrets])) ?? [];
  if (ignored === undefined) return;
  const { message, hint } = ignoredSecretFault(ignored, join(folder, ignoreFile));
  throw new InputFault(`cannot pack ${folder}: ${message}`, hint);
}

/**
 * What `git add -A` would commit of the folder: no ignored file, and no folder without a file. Undefined outside a working tree, or without
 * git.
 */
export async function listCommittable(folder: string): Promise<ReadonlySet<string> | undefined> {
  const listed = await listByGit(folder, ["--cached", "--others"]);
  if (listed === undefined) return undefined;
  const paths = new Set<string>();
  // git still lists a tracked file that has been deleted, and its folder may be empty now.
  for (const file of listed.filter((each) => lstatSync(join(folder, each), { throwIfNoEntry: false }))) {
    const parts = file.split("/");
    for (let length = 1; length <= parts.length; length++) paths.add(parts.slice(0, length).join("/"));
  }
  return paths;
}

async function listByGit(folder: string, options: readonly string[]): Promise<readonly string[] | undefined> {
  const words = ["-c", "core.fsmonitor=false", "--literal-pathspecs", "ls-files", "-z", "--exclude-standard", ...options];
  const listed = await runToEnd("git", words, { cwd: folder, maxBuffer: 2 ** 28, timeout: 60_000 });
  return listed.error === null ? listed.stdout.split("\0").filter((each) => each !== "") : undefined;
}
