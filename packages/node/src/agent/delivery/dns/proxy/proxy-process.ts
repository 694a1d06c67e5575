/** The DNS proxy as the agent sees it. It runs while the node has a Compose service with an interface. */
import type { AgentPorts } from "../../../ports.ts";
import { failureMessage } from "../../../workloads/runtime/tool.ts";
import { applyTable } from "../../../helper-process/apply-table.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { dnsProxyFlag, dnsProxyFolder, type DnsProxyTable } from "./table.ts";

interface DnsProxyPorts {
  readonly dataDir: string;
  readonly log: AgentPorts["log"];
  /** Whether the agent is being upgraded. */
  readonly hasStandIn: () => boolean;
  /** Undefined while the node needs no proxy. */
  readonly buildTable: () => DnsProxyTable | undefined;
  /** Has the router lead the queries from these addresses to the proxy, and all others to the agent. */
  readonly route: (clients: readonly string[]) => Promise<void>;
}

export class DnsProxyProcess {
  readonly #ports: DnsProxyPorts;
  readonly #folder: ProxyFolder;
  #lastUpdate: Promise<void> = Promise.resolve();
  #isUpdateQueued = false;
  #isClosed = false;
  #fault: string | null = null;

  constructor(ports: DnsProxyPorts) {
    this.#ports = ports;
    this.#folder = dnsProxyFolder(ports.dataDir);
  }

  /** Updates run one at a time, and all callers that wait share the next one. Never rejects. */
  update(): Promise<void> {
    if (this.#isUpdateQueued || this.#isClosed) return this.#lastUpdate;
    this.#isUpdateQueued = true;
    this.#lastUpdate = this.#lastUpdate.then(() => {
      this.#isUpdateQueued = false;
      return this.#applyOrBypass();
    });
    return this.#lastUpdate;
  }

  /** Leaves the proxy running. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#lastUpdate;
  }

  async #applyOrBypass(): Promise<void> {
    const { log, route } = this.#ports;
    const why = await failureMessage(this.#apply());
    if (why !== null) await route([]);
    if (why === this.#fault) return;
    this.#fault = why;
    if (why === null) log.info("dns-proxy-recovered", {});
    else log.warn("dns-proxy-failed", { why, next: "Compose services have DNS only while the agent runs" });
  }

  /** The router leads a client to the proxy only while the proxy knows that client. */
  async #apply(): Promise<void> {
    const { buildTable, route, hasStandIn } = this.#ports;
    // The stand-in is of the release before the trial, and may drop the proxy's queries. If a proxy runs, that release has started it.
    const table = hasStandIn() && !this.#folder.runs("proxy") ? undefined : buildTable();
    if (table === undefined) {
      await route([]);
      return this.#folder.clear();
    }
    const command = [process.execPath, ...process.execArgv, process.argv[1] ?? "", "agent", dnsProxyFlag];
    const faults = await applyTable(this.#folder, command, table, "the DNS proxy");
    if (faults.length > 0) throw new Error(faults.join("; "));
    await route(Object.keys(table.clients));
  }
}
