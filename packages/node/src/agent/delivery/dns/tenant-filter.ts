/**
 * Keeps tenants' processes and QEMU machines from the resolvers and lasting addresses of others. All agents of a computer share
 * one table, which stays until a node leaves: it refuses every such address to tenants' groups, and each agent lists what is theirs.
 */
import { parseAddress } from "@aether/core/internal/kernel/address";
import { unprivilegedDnsPort } from "@aether/core/internal/workloads/spec/needs";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { isConfined, tenantUids } from "../../workloads/runtime/confinement.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";

const table = "ip aether-tenants";
const nft = (...words: readonly string[]) => failureMessage(runTool("nft", words, { timeout: 20_000 }));

export const isFiltered = (task: Task): boolean => isConfined(task) || task.engineGid !== undefined;

/** Why this node cannot filter, or null. It changes nothing. */
export const lackOfFilter = (): Promise<string | null> => nft("--check", renderRules([], unprivilegedDnsPort));

/** Resolves with why it could not, or null. */
export const filterTenants = (tasks: readonly Task[], dnsPort: number): Promise<string | null> =>
  nft(renderRules(tasks, dnsPort));

const listAllowed = (tasks: readonly Task[]): readonly string[] =>
  tasks
    .filter(isFiltered)
    .flatMap(({ account, engineGid, resolver, serviceAddresses = {} }) =>
      [parseAddress(resolver?.address ?? ""), ...Object.values(serviceAddresses)].flatMap((each) =>
        each ? `${engineGid ?? account?.gid} . ${each.host}` : [],
      ),
    );

function renderRules(tasks: readonly Task[], dnsPort: number): string {
  const own = listAllowed(tasks);
  const rule = `add rule ${table} output meta skgid ${tenantUids.from}-${tenantUids.to} meta l4proto { tcp, udp }`;
  // A chain of the type nat sees only a connection's first packet, here before that of the lasting addresses. At port 1 nothing listens.
  return `add table ${table}
add set ${table} allowed { type gid . ipv4_addr; }
add set ${table} dns { type inet_service; }
add element ${table} dns { ${[...new Set([dnsPort, unprivilegedDnsPort])].join(", ")} }
${own.length === 0 ? "" : `add element ${table} allowed { ${[...new Set(own)].join(", ")} }`}
add chain ${table} output { type nat hook output priority -110; }
flush chain ${table} output
add rule ${table} output meta skgid . ip daddr @allowed return
${rule} ip daddr 240.0.0.0/5 dnat to :1
${rule} ip daddr { 127.1.0.0-127.255.255.255, 169.254.32.0-169.254.159.255 } th dport @dns dnat to :1`;
}

/** For a node that leaves. The table stays while a process of some tenant runs, which is then another agent's. */
export async function clearTenantFilter(): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const groupOf = (pid: string): number => Number(/^Gid:\s+(\d+)/m.exec(textIn(`/proc/${pid}/status`))?.[1]);
  const isTenants = (group: number): boolean => group >= tenantUids.from && group <= tenantUids.to;
  if (!namesIn("/proc", /^\d+$/).map(groupOf).some(isTenants)) await nft(`delete table ${table}`);
}

/** A firewall that is reloaded may flush all tables. Another agent of this computer may then have made this one, without these tasks. */
export async function isFilterMissing(tasks: readonly Task[] = []): Promise<boolean> {
  const listed = await runTool("nft", ["--numeric", `list table ${table}`], { timeout: 20_000 }).catch(() => "");
  const allowed = new Set(listed.match(/\d+ \. [\d.]+/g));
  return !listed.includes("dnat") || listAllowed(tasks).some((element) => !allowed.has(element));
}
