/**
 * Keeps confined processes from the resolvers and lasting addresses of others. All agents of a computer share one table, which stays until
 * the next boot: it refuses every such address to tenants' users, and each agent lists what is theirs.
 */
import { parseAddress } from "@aether/core/kernel/address";
import { unprivilegedDnsPort } from "@aether/core/workload-spec/needs";
import { isConfined, tenantUids } from "../runtime/confinement.ts";
import type { Task } from "../runtime/runtime.ts";
import { obstacleOf, runTool } from "../runtime/tool.ts";

const table = "ip aether-tenants";
const nft = (...words: readonly string[]) => obstacleOf(runTool("nft", words, { timeout: 20_000 }));

/** Resolves with why it could not, or null. */
export async function filterTenants(tasks: readonly Task[], dnsPort: number): Promise<string | null> {
  const own = tasks
    .filter(isConfined)
    .flatMap(({ account, resolver, serviceAddresses = {} }) =>
      [parseAddress(resolver?.address ?? ""), ...Object.values(serviceAddresses)].flatMap((each) =>
        each ? `${account?.uid} . ${each.host}` : [],
      ),
    );
  const rule = `add rule ${table} output meta skuid ${tenantUids.from}-${tenantUids.to} meta l4proto { tcp, udp }`;
  // A chain of the type nat sees only a connection's first packet, here before that of the lasting addresses. At port 1 nothing listens.
  return nft(`add table ${table}
add set ${table} own { type uid . ipv4_addr; }
add set ${table} dns { type inet_service; }
add element ${table} dns { ${[...new Set([dnsPort, unprivilegedDnsPort])].join(", ")} }
${own.length === 0 ? "" : `add element ${table} own { ${[...new Set(own)].join(", ")} }`}
add chain ${table} output { type nat hook output priority -110; }
flush chain ${table} output
add rule ${table} output meta skuid . ip daddr @own return
${rule} ip daddr 240.0.0.0/5 dnat to :1
${rule} ip daddr { 127.1.0.0-127.255.255.255, 169.254.32.0-169.254.159.255 } th dport @dns dnat to :1`);
}

/** A firewall that is reloaded may flush all tables. */
export const isFilterMissing = async (): Promise<boolean> => (await nft(`list chain ${table} output`)) !== null;
