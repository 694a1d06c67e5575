/**
 * Reaches a database's server from its node, in a container or not, without a program of its image. A server whose commits wait soon has no
 * connection left for such a program.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, open, readlink, stat, type FileHandle } from "node:fs/promises";
import { Socket } from "node:net";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { installedNode } from "../../installed-program.ts";

const connectAs = embed(import.meta.url, "./connect-as.program.ts");
const O_PATH = 0o10_000_000;
const linksMax = 16;
const connectMs = 10_000;

export interface ServerProcess {
  /** As the node counts it. */
  readonly pid: number;
  readonly uid: number;
  readonly gid: number;
}

/** The process that works in the data folder, and has this pid in its own namespace. The pid is the workload's word; the folder is the proof. */
export async function findServerProcess(dataFolder: string, ownPid: number): Promise<ServerProcess | undefined> {
  const folder = await stat(dataFolder);
  for (const name of namesIn("/proc", /^\d+$/)) {
    const status = textIn(`/proc/${name}/status`);
    if (Number(/^NSpid:.*\t(\d+)$/m.exec(status)?.[1]) !== ownPid) continue;
    const cwd = await stat(`/proc/${name}/cwd`).catch(() => undefined);
    if (cwd?.dev !== folder.dev || cwd.ino !== folder.ino) continue;
    return { pid: Number(name), uid: Number(/^Uid:\t(\d+)/m.exec(status)?.[1]), gid: Number(/^Gid:\t(\d+)/m.exec(status)?.[1]) };
  }
  return undefined;
}

/** Connects as the server's own user, so that `peer` authentication passes, and a workload reaches no socket that it could not reach itself. */
export async function connectLocally({ pid, uid, gid }: ServerProcess, path: string): Promise<Socket> {
  const pinned = await openInRoot(`/proc/${pid}/root`, path);
  const child = spawn(installedNode(), ["--eval", connectAs, String(uid), String(gid)], {
    stdio: ["ignore", "ignore", "ignore", "ipc", pinned.fd],
    env: {},
  });
  try {
    const [outcome, socket] = (await once(child, "message", { signal: AbortSignal.timeout(connectMs) })) as [string, unknown];
    if (!(socket instanceof Socket)) throw new Error(`the server's socket ${path} takes no connection: ${outcome}`);
    return socket.on("error", () => undefined);
  } catch (error) {
    child.kill("SIGKILL");
    throw error;
  } finally {
    await pinned.close();
  }
}

/** Opens a path as a process with this root would. The kernel would follow a container's absolute link into the node's own files. */
export async function openInRoot(root: string, path: string): Promise<FileHandle> {
  const top = await open(root, O_PATH);
  const way: FileHandle[] = [];
  const steps = path.split("/");
  let links = 0;
  try {
    for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
      if (step === "..") await way.pop()?.close();
      if (["", ".", ".."].includes(step)) continue;
      const next = `/proc/self/fd/${(way.at(-1) ?? top).fd}/${step}`;
      const handle = await open(next, O_PATH | constants.O_NOFOLLOW);
      way.push(handle);
      if (!(await handle.stat()).isSymbolicLink()) continue;
      await way.pop()?.close();
      if (++links > linksMax) throw new Error(`${path} leads through too many links`);
      const target = await readlink(next);
      if (target.startsWith("/")) for (const each of way.splice(0)) await each.close();
      steps.unshift(...target.split("/"));
    }
    const found = way.pop();
    if (found === undefined) throw new Error(`${path} names no file`);
    return found;
  } finally {
    for (const each of [top, ...way]) await each.close();
  }
}
