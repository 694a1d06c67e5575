/** An agent's table of private ports in the kernel. */
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { nft } from "../runtime/tool.ts";
import { KeptTable } from "./kept-table.ts";
import { renderRules, type PortFilter } from "./rules.ts";

const emptyFilter: PortFilter = { ports: [], nodes: [], allowFrom: [], containerSubnets: [], tenants: [] };

export class PortTable extends KeptTable {
  /** `run` runs nft, and `nftCommand` is how the helpers run it. */
  constructor(dataDir: string, run = nft, nftCommand: readonly string[] = ["nft"]) {
    super(new ProxyFolder(dataDir, "private-ports"), "private", run, nftCommand);
  }

  /** Why this node cannot filter, or null. It changes nothing. */
  findLack(): Promise<string | null> {
    return this.tryRules((table) => renderRules(table, emptyFilter));
  }

  load(filter: PortFilter): Promise<void> {
    return this.loadRules((table) => renderRules(table, filter));
  }
}

/** Call it when the workloads of this data folder have ended. */
export const clearPrivatePorts = (dataDir: string): Promise<void> => new PortTable(dataDir).remove();
