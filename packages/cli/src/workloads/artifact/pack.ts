import { lstatSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { ignoreFile } from "@aether/core/internal/workloads/spec/archives";
import type { Entry } from "@aether/node/internal/agent/workloads/archive/entries";
import { InputFault } from "@aether/node/internal/base/process/input-fault";
import { packFolder, type UsePacked } from "@aether/node/internal/workloads/artifacts/pack-folder";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";

/** `.env` itself is packed only if the user has asked for that. */
const passwordsName = /.\.env$|^\.(?:netrc|pgpass|git-credentials)$/;
const keyName = /\.(?:key|pem|json)$|^id_|_key$/;
/** A line of Base64 must follow, because a bundled program may only look for such a heading. JSON escapes the line break. */
const privateKeyText = /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:\s|\\[rn])+[\w+/]/;
const keyBytesMax = 64 * 1_024;
/** Libraries come with keys for their own tests. */
const libraryPath = /(?:^|\/)(?:node_modules|vendor|\.?venv|site-packages)\//;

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
  const secrets = entries.filter((entry) => holdsSecret(folder, entry)).map(({ path }) => path);
  if (secrets.length === 0) return;
  const [ignored] = (await listByGit(folder, ["--others", "--ignored", "--", ...secrets])) ?? [];
  if (ignored === undefined) return;
  throw new InputFault(
    `cannot pack ${folder}: git ignores ${ignored}, which holds a secret, and the cluster's viewers could read it`,
    `name it in ${join(folder, ignoreFile)}; if the workload needs it, store it with aether secret set`,
  );
}

function holdsSecret(folder: string, { path, type, bytes }: Entry): boolean {
  if (type !== "file" || bytes === 0 || libraryPath.test(path)) return false;
  const name = basename(path);
  if (passwordsName.test(name)) return true;
  return keyName.test(name) && bytes <= keyBytesMax && privateKeyText.test(readFileSync(join(folder, path), "latin1"));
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
