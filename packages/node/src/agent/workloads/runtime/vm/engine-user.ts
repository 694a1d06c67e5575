/**
 * Under an agent that runs as root, each machine's engine has a user of its own (docs/internals/workloads.md).
 * QEMU opens what its command line names as root, and becomes that user before the guest runs. What it opens later must be handed to it here.
 */
import { spawn } from "node:child_process";
import { hash, randomInt } from "node:crypto";
import { once } from "node:events";
import { chmod, chown, lstat, mkdir, readdir, readlink, rename, rm, stat, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { ifMissing } from "@aether/system/internal/durable-file";
import { tenantUids } from "../confinement.ts";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool, toolEnvironment } from "../tool.ts";

export interface EngineUser {
  readonly uid: number;
  readonly gid: number;
}

/** The only folder in which the user can write. Its owner tells a later agent who the engine is; without it the engine is the agent's user. */
const engineFolder = "engine";
/** The rest of the range that systemd's "Users, Groups, UIDs and GIDs" calls unused. */
const engineUids = { from: tenantUids.to + 1, count: 0xe_00_00 };

/** A link in the run folder, whose text is the uid. So a claim lasts as long as its machine. */
const claimName = "engine-uid";
const claimsTriedMax = 100;

/** The first choice. Two of 100 machines have the same with a chance of 0.5 %. */
export const engineUidOf = ({ id }: Pick<Task, "id">): number =>
  engineUids.from + (hash("sha256", id, "buffer").readUInt32BE() % engineUids.count);

/**
 * A uid that no other machine of this computer has, also of another agent. Each writes its claim before it reads the others, so of two that
 * want one uid at least one gives way.
 */
export async function claimEngineUid(task: Pick<Task, "id">, runFolder: string): Promise<number> {
  const parent = dirname(runFolder);
  const claim = join(runFolder, claimName);
  const readClaim = (folder: string): Promise<number | null> => readlink(join(folder, claimName)).then(Number, () => null);
  let uid = (await readClaim(runFolder)) ?? engineUidOf(task);
  for (let tries = 0; tries < claimsTriedMax; tries++) {
    if ((await readClaim(runFolder)) === null) await symlink(String(uid), claim);
    const folders = (await readdir(parent)).flatMap((name) => (name.startsWith("aether-") ? join(parent, name) : []));
    const claims = await Promise.all(folders.filter((folder) => folder !== runFolder).map(readClaim));
    if (!claims.includes(uid)) return uid;
    await rm(claim);
    uid = engineUids.from + randomInt(engineUids.count);
  }
  throw new Error(`no free uid was found for the machine; see the links ${parent}/aether-*/${claimName}`);
}

/** The words before a command that runs as the user. In a script, `uid` may be a variable. */
export const asUser = ({ uid, gid }: { readonly uid: number | string; readonly gid: number }): string[] => [
  "setpriv",
  `--reuid=${uid}`,
  `--regid=${gid}`,
  "--clear-groups",
];

/** Null for an agent without root, and for one in a user namespace that lacks such ids. A tenant's group is what the node's filter knows. */
export async function findEngineUser(task: Pick<Task, "id" | "engineGid">, uid = engineUidOf(task)): Promise<EngineUser | null> {
  if (process.getuid?.() !== 0) return null;
  const user = { uid, gid: task.engineGid ?? uid };
  return (await succeeds(runTool("setpriv", [...asUser(user).slice(1), "true"]))) ? user : null;
}

/** Before each start. The run folder stays the agent's, so the user can put nothing where the agent writes or connects. */
export async function admitEngine(runFolder: string, user: EngineUser | null): Promise<void> {
  const folder = join(runFolder, engineFolder);
  await rm(folder, { recursive: true, force: true });
  if (user === null) return;
  await mkdir(folder, { mode: 0o700 });
  await Promise.all([chown(folder, user.uid, user.gid), chown(runFolder, 0, user.gid)]);
  await chmod(runFolder, 0o710);
}

/**
 * Lets a running engine open a file, a device, or a socket of the run folder. `open` gets a name for it that holds only during that call.
 * A file keeps its new owner, because an NFS server checks each write. A device does not: the engine could find it in /dev again.
 */
export async function lendToEngine<T>(runFolder: string, path: string, open: (filename: string) => Promise<T>): Promise<T> {
  const user = await readEngineUser(runFolder);
  if (user === null) return open(path);
  if (path.startsWith(`${runFolder}/`) && (await lstat(path)).isSocket()) return chown(path, user.uid, 0).then(() => open(path));
  const [type, owner = ""] = (await runTool("stat", ["-Lc", "%A +%u", "--", path])).trim().split(" ");
  const fault = await failureMessage(runTool("chown", [`+${user.uid}`, "--", path]));
  const needsOwner = type?.endsWith("rw-") !== true;
  if (fault !== null && needsOwner)
    throw new Error(`${fault}; a running machine takes no file of an export that squashes root: stop it first`);
  // The user cannot walk the folders above the file, but it may open what another process of its own has open.
  const script = `exec ${asUser(user).join(" ")} sh -c 'echo; read -r _' 3<"$0"`;
  const holder = spawn("sh", ["-c", script, path], { cwd: "/", env: toolEnvironment(), stdio: ["pipe", "pipe", "ignore"] });
  try {
    await once(holder.stdout, "readable");
    return await open(`/proc/${holder.pid}/fd/3`);
  } finally {
    holder.kill("SIGKILL");
    if (type?.startsWith("b")) await runTool("chown", [owner, "--", path]);
  }
}

/** `listen` makes the engine listen at a path. Afterwards that socket has `name` in the run folder. It can be repeated. */
export async function makeEngineSocket(
  runFolder: string,
  name: string,
  listen: (path: string) => Promise<unknown>,
): Promise<void> {
  const path = join(runFolder, name);
  const made = (await readEngineUser(runFolder)) === null ? path : join(runFolder, engineFolder, name);
  await listen(made);
  // Once it is out of the engine's reach, it cannot turn into a link to a socket that only root may use.
  await rename(made, path).catch(ifMissing(undefined));
  if ((await lstat(path)).isSocket()) return;
  await rm(path, { recursive: true });
  throw new Error(`the machine's engine has made no socket ${name}`);
}

export const readEngineUser = (runFolder: string): Promise<EngineUser | null> =>
  stat(join(runFolder, engineFolder)).catch(() => null);
