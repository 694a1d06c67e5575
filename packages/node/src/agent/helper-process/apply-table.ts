/**
 * Runs a helper that follows a table in its run folder: the relay, or the DNS proxy. It is a process in a session of its own, which outlives
 * the agent and is started again when it dies.
 */
import { waitUntil } from "@aether/system/internal/wait";
import { controlSocket, exchange, tableFile } from "./control-socket.ts";
import { spawnGuarded } from "./guard.ts";
import type { ProxyFolder } from "./proxy-folder.ts";

const startMs = 20_000;
/** On a slow and busy host a start can take longer than one wait. To end the helper then would start it again for ever. */
const slowStartMs = 300_000;
/** When each helper that has not answered yet was started. */
const startedAt = new WeakMap<ProxyFolder, number>();

/**
 * Gives the helper a table, and starts it if need be. Resolves with a fault for each port that it cannot bind.
 * A silent helper is ended, unless it is still starting. Errors call it by `name`.
 */
export async function applyTable(
  folder: ProxyFolder,
  command: readonly string[],
  table: object,
  name: string,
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
