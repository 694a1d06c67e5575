/** The relay as the agent sees it: a process in a session of its own, which outlives the agent and is started again when it dies. */
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { DnsProxyTable } from "../dns/proxy/table.ts";
import { exchange } from "../ingress/control-socket.ts";
import { spawnGuarded } from "../ingress/guard.ts";
import { waitUntil, type ProxyFolder } from "../ingress/proxy-folder.ts";
import { controlSocket, tableFile, trafficSocket, type RelayTable } from "./table.ts";

const startMs = 20_000;
/** On a slow and busy host a start can take longer than one wait. To end the relay then would start it again for ever. */
const slowStartMs = 300_000;
/** When each relay that has not answered yet was started. */
const startedAt = new WeakMap<ProxyFolder, number>();

/** Rejects if the relay does not answer: an empty list would be read as a restart of its counters. */
export async function readRelay(folder: ProxyFolder): Promise<readonly SideReading[]> {
  return folder.runs("proxy") ? (JSON.parse(await exchange(folder.pathOf(trafficSocket), "")) as SideReading[]) : [];
}

/**
 * Gives the relay a table, and starts it if need be. Resolves with a fault for each port that it cannot bind.
 * A silent relay is ended, unless it is still starting. The DNS proxy is run in the same way.
 */
export async function applyToRelay(
  folder: ProxyFolder,
  command: readonly string[],
  table: RelayTable | DnsProxyTable,
  name = "the relay",
): Promise<readonly string[]> {
  folder.update(tableFile, JSON.stringify(table));
  if (!folder.runs("proxy")) {
    await folder.end("proxy", 0);
    spawnGuarded(folder, { policy: "restart" }, command);
    startedAt.set(folder, performance.now());
  }
  let faults: readonly string[] = [];
  const follows = (): Promise<boolean> =>
    exchange(folder.pathOf(controlSocket), "")
      .then((answer) => (faults = JSON.parse(answer) as string[]))
      .then(Boolean, () => false);
  if (await waitUntil(follows, startMs)) {
    startedAt.delete(folder);
    return faults;
  }
  const lastWords = folder.lastWordsOf("proxy");
  const began = startedAt.get(folder);
  if (lastWords === "" && began !== undefined && performance.now() < began + slowStartMs)
    throw new Error(`${name} is still starting`);
  const why = lastWords || "it says nothing";
  await folder.end("proxy", 0);
  throw new Error(`${name} does not answer: ${why}`);
}
