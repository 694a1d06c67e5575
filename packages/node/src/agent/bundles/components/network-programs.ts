/** Guesses whether a unit sets up the network with a program of the role that is no shell script. */
import { createReadStream } from "node:fs";
import { readdir, readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";

const afterNetwork = /^\s*After\s*=.*(?<![\w-])network(?:-online)?\.target/m;
const startLines = /^\s*ExecStart(?:Pre|Post)?\s*=.*/gm;
const shellScript = /^#!.*\b(?:ba|da)?sh\b/;
/** What programs call to add an address or a route: libnl, the libraries of Go, Rust and Python, the kernel, or `ip`. */
const networkCalls = [
  /rtnl_(?:addr|route)_add|rtnetlink|pyroute2|SIOCSIFADDR|SIOCADDRT/,
  /netlink\.(?:\(\*Handle\)\.)?(?:Addr|Route)(?:Add|Replace)/,
  /\bNETLINK_ROUTE\b/,
  /\bip\W{1,4}(?:addr|address|route)\W{1,4}(?:add|replace)/,
];
/** Longer than any of those names, which may lie across two chunks. */
const overlapChars = 64;

const routingProtocol = "0";
/** CAP_NET_ADMIN in capabilities(7). */
const networkCapability = 1n << 12n;
/** Standard output and error are sockets of the journal. */
const lastStandardDescriptor = 2;

/** `unit` is the text of a unit file, and `paths` are the role's files. `pids` are the unit's running processes. */
export async function runsNetworkProgram(
  root: string,
  unit: string,
  paths: ReadonlySet<string>,
  pids: readonly string[],
): Promise<boolean> {
  if (afterNetwork.test(unit)) return false;
  if (await hasRoutingSocket(root, pids)) return true;
  // Such a unit may have done its work, so its stop shows nothing. The host would miss it only at the next boot.
  const mayBeDone = /^\s*Type\s*=\s*oneshot/m.test(unit) || (await isPrivilegedWithoutSocket(root, pids));
  const worksAtBoot = mayBeDone && /^\s*(?:WantedBy|RequiredBy)\s*=/m.test(unit);
  const named = (unit.match(startLines) ?? []).flatMap((line) => line.match(/\/[^\s"';]+/g) ?? []);
  for (const path of named.filter((each) => paths.has(each)))
    if (await maySetUpNetwork(join(root, path), worksAtBoot)) return true;
  return false;
}

/** A process may end at any moment, and then belongs to no unit. */
export async function listUnitProcesses(root: string): Promise<readonly { readonly pid: string; readonly unit: string }[]> {
  const processes = [];
  for (const pid of await readdir(join(root, "proc")).catch(() => [])) {
    if (!/^\d+$/.test(pid)) continue;
    const cgroup = await readFile(join(root, "proc", pid, "cgroup"), "utf8").catch(() => "");
    const unit = /[^/\n]+\.service/.exec(cgroup)?.[0];
    if (unit !== undefined) processes.push({ pid, unit });
  }
  return processes;
}

/** A daemon that speaks netlink without a library names no call in its file. The table lists only the sockets of the host's own network. */
async function hasRoutingSocket(root: string, pids: readonly string[]): Promise<boolean> {
  const table = await readFile(join(root, "proc/net/netlink"), "utf8").catch(() => "");
  // The second column is the protocol, and the last is the inode.
  const rows = table.split("\n").map((line) => line.trim().split(/\s+/));
  const sockets = new Set(rows.flatMap((row) => (row[1] === routingProtocol ? `socket:[${row.at(-1)}]` : [])));
  return (await listSockets(root, pids)).some((socket) => sockets.has(socket));
}

/** A daemon that may change the network and serves nobody may have closed its routing socket after its work. */
async function isPrivilegedWithoutSocket(root: string, pids: readonly string[]): Promise<boolean> {
  if ((await listSockets(root, pids)).length > 0) return false;
  for (const pid of pids) {
    const status = await readFile(join(root, "proc", pid, "status"), "utf8").catch(() => "");
    const permitted = BigInt(`0x${/^CapPrm:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? 0}`);
    if ((permitted & networkCapability) !== 0n) return true;
  }
  return false;
}

/** Each is "socket:[INODE]". */
async function listSockets(root: string, pids: readonly string[]): Promise<readonly string[]> {
  const targets = [];
  for (const pid of pids) {
    const folder = join(root, "proc", pid, "fd");
    for (const descriptor of await readdir(folder).catch(() => []))
      if (Number(descriptor) > lastStandardDescriptor) targets.push(await readlink(join(folder, descriptor)).catch(() => ""));
  }
  return targets.filter((target) => target.startsWith("socket:"));
}

async function maySetUpNetwork(program: string, worksAtBoot: boolean): Promise<boolean> {
  if ((await stat(program).catch(() => null))?.isFile() !== true) return false;
  let tail = "";
  for await (const chunk of createReadStream(program, "latin1") as AsyncIterable<string>) {
    const isFirst = tail === "";
    if (isFirst && shellScript.test(chunk)) return false;
    if (isFirst && worksAtBoot && chunk.startsWith("\u007fELF")) return true;
    const text = tail + chunk;
    if (networkCalls.some((call) => call.test(text))) return true;
    tail = chunk.slice(-overlapChars);
  }
  return false;
}
