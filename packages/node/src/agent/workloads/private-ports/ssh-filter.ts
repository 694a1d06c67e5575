/** Limits this host's ssh to `[network] admin_from` and the members: docs/guides/cluster/admin-from.md. */
import { isDeepStrictEqual } from "node:util";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { membersInView } from "@aether/core/internal/cluster/member/view-key";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { parseIpOrSubnet } from "@aether/core/internal/kernel/ip";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readFurtherAdminSources } from "@aether/system/internal/admin-from-file";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { ownView } from "../../link/view.ts";
import type { AgentModule } from "../../module-contract.ts";
import type { NodeWorkOptions } from "../../node-work-options.ts";
import { everyMs } from "../../node-work-times.ts";
import type { Orders, View } from "../../ports.ts";
import { repeat } from "../../repeat.ts";
import { SerialUpdates } from "../../serial-updates.ts";
import { runTool } from "../runtime/tool.ts";
import { KeptTable } from "./kept-table.ts";
import { families, isOfFamily, renderChain, renderElements } from "./rules.ts";

type Limit =
  | { readonly kind: "unknown" }
  | { readonly kind: "none" }
  | { readonly kind: "sources"; readonly sources: readonly string[] };

export const sshTable = (dataDir: string): KeptTable => new KeptTable(new ProxyFolder(dataDir, "ssh-filter"), "ssh");

export const sshFilterModule: AgentModule = ({ options, stored, signal }, inner) => {
  const filter = new SshFilter(options);
  filter.obey(stored);
  void repeat(
    everyMs.use,
    1,
    () => filter.check(),
    () => signal.aborted,
  );
  const obey = (orders: Orders): void => {
    filter.obey(orders.view);
    inner.obey(orders);
  };
  return { work: { obey, observe: () => inner.observe() }, close: () => filter.close() };
};

class SshFilter {
  readonly #options: NodeWorkOptions;
  readonly #table: KeptTable;
  readonly #updates = new SerialUpdates(async () => this.#report(await this.#writeTable().then(() => null, errorText)));
  /** Until the agent has a view, the table of an earlier agent stays as it is. */
  #limit: Limit = { kind: "unknown" };
  #ports: readonly string[] = ["22"];
  #reportedFault: string | null = null;

  constructor(options: NodeWorkOptions) {
    this.#options = options;
    this.#table = sshTable(options.folder.path);
    this.#table.onDeleted = () => void this.check();
  }

  obey(view: View): void {
    if (ownView(view, this.#options.node) === undefined) return;
    const sshFrom = portPolicyInView.entries(view)[0]?.[1].sshFrom;
    // The dashboard logs in to hosts from a member.
    const members = membersInView.entries(view).flatMap(([, { address }]) => parseAddress(address)?.host ?? []);
    const limit: Limit = sshFrom === undefined ? { kind: "none" } : { kind: "sources", sources: [...sshFrom, ...members] };
    if (isDeepStrictEqual(limit, this.#limit)) return;
    this.#limit = limit;
    void this.#updates.request();
  }

  /** Call it every few seconds: it restores what a firewall has flushed, and reads the host's files again. */
  check(): Promise<void> {
    this.#table.doubt();
    return this.#updates.request();
  }

  /** Leaves the table in the kernel. */
  async close(): Promise<void> {
    this.#limit = { kind: "unknown" };
    await this.#updates.settle();
    this.#table.close();
  }

  async #writeTable(): Promise<void> {
    const limit = this.#limit;
    if (limit.kind === "unknown") return;
    if (limit.kind === "none") return this.#table.remove();
    // sshd refuses to tell while it is stopped, or its file has a fault. It then has the ports that it had.
    const settings = await runTool("sshd", ["-T"], { timeout: 10_000 }).catch(() => "");
    this.#ports = settings.match(/(?<=^listenaddress \S+:)\d+/gim) ?? this.#ports;
    // A slip in the file must not make nft refuse the other addresses.
    const sources = [...limit.sources, ...readFurtherAdminSources()].filter((source) => parseIpOrSubnet(source) !== null);
    await this.#table.loadRules((table) => renderSshRules(table, this.#ports, sources));
  }

  #report(fault: string | null): void {
    if (fault === this.#reportedFault) return;
    this.#reportedFault = fault;
    if (fault === null) this.#options.log.info("ssh-limited", {});
    else this.#options.log.warn("ssh-not-limited", { why: `${fault}; admin_from needs an agent with root, and nftables` });
  }
}

/**
 * The chain comes after the engines' DNAT (-100), so a container's published port 22 is no longer local, and stays open to its visitors.
 * Only a connection's first packet is dropped, so a session that is open can undo a mistake.
 */
function renderSshRules(table: string, ports: readonly string[], sources: readonly string[]): string {
  const admitted = families.flatMap((family) =>
    sources.filter((source) => isOfFamily(source, family)).map((source) => `${family.match} saddr ${source} accept`),
  );
  const chains = [
    renderChain("logins", ["iif lo accept", ...admitted, "counter drop"]),
    renderChain("prerouting", [
      "type filter hook prerouting priority filter",
      `tcp dport ${renderElements(ports)} tcp flags & (syn | ack) == syn fib daddr type local goto logins`,
    ]),
  ];
  return `add table ${table}\ndelete table ${table}\ntable ${table} {\n${chains.join("\n")}\n}\n`;
}
