/** A helper that outlives the agent, as the workloads do, and loads the table again when a firewall has flushed it. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { signalGroup } from "../runtime/processes.ts";

const script = embed(import.meta.url, "./keeper.sh");

/** Does nothing while a keeper runs, also one of an earlier agent. `nft` is the command that runs nft. */
export function startKeeper(folder: ProxyFolder, table: string, rulesFile: string, nft: readonly string[]): void {
  if (folder.runs("proxy")) return;
  // The pipeline outlives a shell that was killed. Nobody would end it later, and it would bring a removed table back.
  signalGroup(folder.leaderOf("proxy"), "SIGKILL");
  folder.spawn("proxy", script, [table, rulesFile, folder.dataDir, ...nft]);
}

export const stopKeeper = (folder: ProxyFolder): Promise<void> => folder.end("proxy", 0);
