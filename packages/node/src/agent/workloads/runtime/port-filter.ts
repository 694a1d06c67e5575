/** Lets a confined process receive only at its own ports, whatever it binds: docs/internals/workloads.md. */
import { readlinkSync } from "node:fs";
import { basename } from "node:path";
import { portKey } from "@aether/core/internal/workloads/spec/needs";
import { textIn } from "@aether/system/internal/read-or-empty";
import { canMakeUnified, unifiedPlaceOf } from "./cgroups.ts";
import { isConfined } from "./confinement.ts";
import { runPath } from "./launcher.ts";
import type { Task } from "./runtime.ts";
import { failureMessage, runTool, nft } from "./tool.ts";

/** PROC_CGROUP_INIT_INO. In another namespace, a cgroup's depth is not what its path says, and a rule would match nothing. */
const hostNamespace = "cgroup:[4026531835]";
const noCgroup = "the agent cannot make a cgroup of version 2";

const tableOf = (task: Pick<Task, "folder">): string => `inet ${basename(runPath(task))}-ports`;
const withoutTable = (table: string): string => `add table ${table}\ndelete table ${table}`;
const thisHost = { nft, ephemeralRange: (): string => ephemeralPorts().join("-") };
/** By table: the ephemeral ports that this agent has written into it. */
const writtenRanges = new Map<string, string>();

/** Why this node cannot filter ports, or null. It changes nothing. */
export async function lackOfPortFilter(): Promise<string | null> {
  if (!canMakeUnified() || readlinkSync("/proc/self/ns/cgroup") !== hostNamespace) return noCgroup;
  return failureMessage(
    nft("--check", renderRules("inet aether-trial", { level: 1, path: "." }, 1, [], thisHost.ephemeralRange())),
  );
}

/** Before each start, since the rules name the cgroup by its inode. Resolves with why it could not, or null. */
export async function filterPorts(task: Task, cgroups: readonly string[], host = thisHost): Promise<string | null> {
  const place = unifiedPlaceOf(cgroups);
  if (place === undefined) return noCgroup;
  const own = task.template.ports.flatMap(({ name, protocol }) =>
    task.ports[name] === undefined ? [] : `${protocol === "udp" ? "udp" : "tcp"} dport ${task.ports[name]}`,
  );
  const range = host.ephemeralRange();
  const why = await failureMessage(host.nft(renderRules(tableOf(task), place, task.account?.gid ?? 0, own, range)));
  writtenRanges.set(tableOf(task), range);
  // Delete the table of the last start, which would be mistaken for a working filter.
  if (why !== null) await unfilterPorts(task);
  return why;
}

export function unfilterPorts(task: Task): Promise<string | null> {
  writtenRanges.delete(tableOf(task));
  return failureMessage(nft(withoutTable(tableOf(task))));
}

/**
 * The tasks whose table is missing or out of date. A firewall that is reloaded may flush all tables. A table with an earlier range of
 * ephemeral ports would refuse the answers to the task's own datagrams.
 */
export async function unfilteredAmong(tasks: readonly Task[], host = thisHost): Promise<readonly Task[]> {
  if (tasks.length === 0) return [];
  const tables = await host.nft("list", "tables", "inet").catch(() => "");
  const range = host.ephemeralRange();
  return tasks.filter((task) => !tables.includes(tableOf(task)) || writtenRanges.get(tableOf(task)) !== range);
}

/** The ports that the kernel gives to sockets which ask for none. At any other, a socket is there by its program's choice. */
function ephemeralPorts(): readonly [number, number] {
  const [first = 32_768, last = 60_999] = textIn("/proc/sys/net/ipv4/ip_local_port_range").match(/\d+/g)?.map(Number) ?? [];
  return [first, last];
}

/** The confined tasks that have bound a port which is not theirs. Debian 13's ss shows a TCP socket that is only bound; Debian 12's does not. */
export async function findSquatters(port: number, protocol: string, tasks: readonly Task[]): Promise<readonly Task[]> {
  const isOwner = ({ template, ports }: Task): boolean =>
    template.ports.some((each) => portKey(ports[each.name] ?? 0, each.protocol) === portKey(port, protocol));
  const suspects = tasks.filter((task) => isConfined(task) && !isOwner(task));
  if (suspects.length === 0) return [];
  const words = ["-Han", protocol === "udp" ? "-u" : "-t", "--cgroup", `sport = :${port}`];
  const sockets = (await runTool("ss", words, { timeout: 20_000 }).catch(() => "")).split("\n");
  const [first, last] = ephemeralPorts();
  // An outgoing connection may have got an ephemeral port by chance.
  const chosen = sockets.filter((line) => port < first || port > last || /^(?:LISTEN|UNCONN)/.test(line));
  const cgroups = chosen.flatMap((line) => line.split(/\s+/));
  return suspects.filter(({ id }) => cgroups.some((cgroup) => cgroup.endsWith(`/w-${id}`)));
}

/**
 * The rules match incoming packets by the socket that they would reach. A rule on what the process sends would miss datagrams, and handshakes
 * by SYN cookie. The tenant's own processes may talk at any port. Their mark is set after routing and NAT, where no other rule reads it.
 * Replies pass only to ephemeral ports: by sending first from another's UDP port, a process would make a client's requests look like replies.
 */
function renderRules(
  table: string,
  { level, path }: { level: number; path: string },
  gid: number,
  own: readonly string[],
  ephemeralRange: string,
): string {
  const isTask = `socket cgroupv2 level ${level} "${path}"`;
  return `${withoutTable(table)}
table ${table} {
  chain postrouting {
    type filter hook postrouting priority 200;
    oifname "lo" meta skgid ${gid} meta mark set ${gid}
  }
  chain input {
    type filter hook input priority -10;
    tcp flags & (syn | ack) == syn ${isTask} goto arrival
    meta l4proto udp ct direction original ${isTask} goto arrival
    udp dport != ${ephemeralRange} ${isTask} goto arrival
  }
  chain arrival {
    ${[`iifname "lo" meta mark ${gid}`, ...own].map((match) => `${match} accept`).join("\n    ")}
    meta l4proto tcp reject with tcp reset
    reject
  }
}`;
}
