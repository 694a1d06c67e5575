/** An agent's table of private ports in the kernel. It outlives the agent, as the workloads do. */
import { basename } from "node:path";
import { ProxyFolder } from "../../delivery/ingress/proxy-folder.ts";
import { failureMessage, nft } from "../runtime/tool.ts";
import { renderRules, type PortFilter } from "./rules.ts";

/** In the run folder, which is in memory: a full disk must not keep ports open. It exists as long as the table may. */
const rulesFile = "rules.nft";
const emptyFilter: PortFilter = { ports: [], nodes: [], allowFrom: [], containerSubnets: [], tenants: [] };

export class PortTable {
  readonly #folder: ProxyFolder;
  readonly #name: string;
  readonly #nft: typeof nft;
  /** The rules that this process has loaded. */
  #loaded: string | undefined;

  /** `run` runs nft. */
  constructor(dataDir: string, run = nft) {
    this.#folder = new ProxyFolder(dataDir, "private-ports");
    this.#name = `inet ${basename(this.#folder.path)}-private`;
    this.#nft = run;
  }

  /** Why this node cannot filter, or null. It changes nothing. */
  async findLack(): Promise<string | null> {
    if (process.getuid?.() !== 0) return "its agent does not run as root";
    const why = await failureMessage(this.#nft("--check", renderRules(this.#name, emptyFilter)));
    return why === "nft is not installed" ? "the package nftables is not installed" : why;
  }

  async load(filter: PortFilter): Promise<void> {
    const rules = renderRules(this.#name, filter);
    if (rules === this.#loaded) return;
    this.#folder.write(rulesFile, rules);
    await this.#nft("--file", this.#folder.pathOf(rulesFile));
    this.#loaded = rules;
  }

  /** A firewall that is reloaded may flush all tables. The next `load` then makes this one again. */
  async verify(): Promise<void> {
    if (this.#loaded === undefined) return;
    const listed = await this.#nft(`list chain ${this.#name} prerouting`).catch(() => "");
    if (!listed.includes("goto from_nodes")) this.#loaded = undefined;
  }

  async remove(): Promise<void> {
    this.#loaded = undefined;
    if (!this.#folder.exists) return;
    // The table may be gone already, or was never made because nft is missing.
    await failureMessage(this.#nft(`delete table ${this.#name}`));
    await this.#folder.clear();
  }
}

/** Call it when the workloads of this data folder have ended. */
export const clearPrivatePorts = (dataDir: string): Promise<void> => new PortTable(dataDir).remove();
