/** An agent's table of private ports in the kernel. It outlives the agent, as the workloads do. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { ProxyFolder } from "../../delivery/ingress/proxy-folder.ts";
import { failureMessage, nft } from "../runtime/tool.ts";
import { startKeeper, stopKeeper } from "./keeper.ts";
import { TableMonitor } from "./monitor.ts";
import { renderRules, type PortFilter } from "./rules.ts";

/** In the run folder, which is in memory: a full disk must not keep ports open. It exists as long as the table may. */
const rulesFile = "rules.nft";
const emptyFilter: PortFilter = { ports: [], nodes: [], allowFrom: [], containerSubnets: [], tenants: [] };

export class PortTable {
  /** Somebody has deleted the table. That may have been `load` itself, which replaces it. */
  onDeleted = (): void => undefined;
  readonly #folder: ProxyFolder;
  readonly #name: string;
  readonly #nft: typeof nft;
  readonly #nftCommand: readonly string[];
  readonly #monitor: TableMonitor;
  /** The digest of the rules that this process has loaded. */
  #loaded: string | undefined;
  #isInDoubt = false;

  /** `run` runs nft, and `nftCommand` is how the helpers run it. */
  constructor(dataDir: string, run = nft, nftCommand: readonly string[] = ["nft"]) {
    this.#folder = new ProxyFolder(dataDir, "private-ports");
    this.#name = `inet ${basename(this.#folder.path)}-private`;
    this.#nft = run;
    this.#nftCommand = nftCommand;
    this.#monitor = new TableMonitor(nftCommand);
  }

  /** Why this node cannot filter, or null. It changes nothing. */
  async findLack(): Promise<string | null> {
    if (process.getuid?.() !== 0) return "its agent does not run as root";
    const why = await failureMessage(this.#nft("--check", renderRules(this.#name, emptyFilter)));
    return why === "nft is not installed" ? "the package nftables is not installed" : why;
  }

  async load(filter: PortFilter): Promise<void> {
    const rules = renderRules(this.#name, filter);
    const digest = createHash("sha256").update(rules).digest("hex");
    if (!(await this.#isLoaded(digest))) {
      this.#loaded = undefined;
      this.#folder.write(rulesFile, `${rules}add rule ${this.#name} prerouting accept comment "${digest}"\n`);
      await this.#nft("--file", this.#folder.pathOf(rulesFile));
      this.#loaded = digest;
    }
    this.#monitor.start(this.#name, () => this.onDeleted());
    startKeeper(this.#folder, this.#name, rulesFile, this.#nftCommand);
  }

  /** The next `load` asks the kernel whether it still has the rules. */
  doubt(): void {
    this.#isInDoubt = true;
  }

  /** A firewall that is reloaded may flush all tables, and may bring back an old copy of this one that it has saved. */
  async #isLoaded(digest: string): Promise<boolean> {
    if (digest !== this.#loaded) return false;
    if (!this.#isInDoubt) return true;
    this.#isInDoubt = false;
    const listed = await this.#nft(`list chain ${this.#name} prerouting`).catch(() => "");
    return listed.includes(digest);
  }

  /** Leaves the table in the kernel, and its keeper running. */
  close(): void {
    this.#monitor.stop();
  }

  async remove(): Promise<void> {
    this.#monitor.stop();
    this.#loaded = undefined;
    if (!this.#folder.exists) return;
    await stopKeeper(this.#folder);
    // The table may be gone already, or was never made because nft is missing.
    await failureMessage(this.#nft(`delete table ${this.#name}`));
    await this.#folder.clear();
  }
}

/** Call it when the workloads of this data folder have ended. */
export const clearPrivatePorts = (dataDir: string): Promise<void> => new PortTable(dataDir).remove();
