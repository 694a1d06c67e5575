/** Which sockets belong to which processes, by the inodes in /proc/PID/fd. What this agent may not read is left out. */
import { readdir, readlink } from "node:fs/promises";
import { pidsIn } from "../../workloads/runtime/cgroups.ts";
import { processOf } from "../../workloads/runtime/processes.ts";

export interface Processes {
  readonly cgroups: readonly string[];
  /** The leader of the task's session, by which a node without cgroups finds its processes. */
  readonly pid?: number | undefined;
}

/** The inodes of a task's sockets. */
export async function listOwnInodes({ cgroups, pid: leader }: Processes): Promise<ReadonlySet<string>> {
  const pids = cgroups.flatMap(pidsIn);
  if (pids.length === 0 && leader !== undefined) {
    const all = await listPids();
    const session = all.filter((pid) => processOf(pid)?.session === leader);
    pids.push(...withDescendants(session, all));
  }
  const inodes = new Set<string>();
  for (const pid of new Set(pids)) for (const inode of await listInodesOf(pid)) inodes.add(inode);
  return inodes;
}

/** The inodes of all sockets of the processes that hold one of these, and of their descendants. */
export async function listInodesBeside(held: ReadonlySet<string>): Promise<ReadonlySet<string>> {
  scan ??= scanProcesses().finally(() => (scan = undefined));
  const inodesByPid = await scan;
  const holders = [...inodesByPid].filter(([, inodes]) => inodes.some((inode) => held.has(inode))).map(([pid]) => pid);
  return new Set(withDescendants(holders, [...inodesByPid.keys()]).flatMap((pid) => inodesByPid.get(pid) ?? []));
}

/** The scan in progress. It reads every process of the node, so instances that drain at the same time share it. */
let scan: Promise<ReadonlyMap<number, readonly string[]>> | undefined;

async function scanProcesses(): Promise<ReadonlyMap<number, readonly string[]>> {
  const inodesByPid = new Map<number, readonly string[]>();
  for (const pid of await listPids()) inodesByPid.set(pid, await listInodesOf(pid));
  return inodesByPid;
}

const listPids = async (): Promise<readonly number[]> => (await readdir("/proc")).map(Number).filter(Number.isInteger);

/** Each process of PostgreSQL begins a session of its own, so only its parent tells where it belongs. */
function withDescendants(roots: readonly number[], all: readonly number[]): readonly number[] {
  const childrenByParent = Map.groupBy(all, (pid) => processOf(pid)?.parent);
  const found = new Set(roots);
  for (const pid of found) for (const child of childrenByParent.get(pid) ?? []) found.add(child);
  return [...found];
}

async function listInodesOf(pid: number): Promise<readonly string[]> {
  const descriptors = await readdir(`/proc/${pid}/fd`).catch(() => []);
  const targets = await Promise.all(descriptors.map((each) => readlink(`/proc/${pid}/fd/${each}`).catch(() => "")));
  return targets.filter((target) => target.startsWith("socket:[")).map((target) => target.slice("socket:[".length, -1));
}
