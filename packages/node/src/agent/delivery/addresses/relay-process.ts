/** The relay as the agent sees it: a process in a session of its own, which outlives the agent and is started again when it dies. */
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { exchange } from "../ingress/control-socket.ts";
import { waitUntil, type ProxyFolder } from "../ingress/proxy-folder.ts";
import { controlSocket, tableFile, trafficSocket, type RelayTable } from "./table.ts";

/** Its first argument is the agent's data folder. */
const guardScript = `trap '' HUP
data=$1
shift
echo -1000 2>/dev/null >/proc/self/oom_score_adj
while [ -d "$data" ]; do "$@" 2>proxy.log; sleep 0.2; done
`;
const startMs = 20_000;

/** It rejects if the relay is silent: no readings would mean that its counts begin again. */
export async function readRelay(folder: ProxyFolder): Promise<readonly SideReading[]> {
  return folder.runs("proxy") ? (JSON.parse(await exchange(folder.pathOf(trafficSocket), "")) as SideReading[]) : [];
}

/** Resolves with the ports that the relay cannot have, once it follows the table. One that does not answer is ended. */
export async function applyToRelay(
  folder: ProxyFolder,
  command: readonly string[],
  table: RelayTable,
): Promise<readonly string[]> {
  folder.write(tableFile, JSON.stringify(table));
  if (!folder.runs("proxy")) {
    await folder.end("proxy", 0);
    folder.spawn("proxy", guardScript, [table.dataDir, ...command]);
  }
  let faults: readonly string[] = [];
  const follows = (): Promise<boolean> =>
    exchange(folder.pathOf(controlSocket), "")
      .then((answer) => (faults = JSON.parse(answer) as string[]))
      .then(Boolean, () => false);
  if (await waitUntil(follows, startMs)) return faults;
  const why = folder.lastWordsOf("proxy") || "it says nothing";
  await folder.end("proxy", 0);
  throw new Error(`the relay does not answer: ${why}`);
}
