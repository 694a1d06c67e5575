/**
 * The resolver's stand-in: a process that answers the workloads' names while their agent restarts for an upgrade. It shares the agent's
 * ports, and follows the endpoints that agents store. The next agent that is not on trial ends it.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { waitUntil } from "@aether/system/internal/wait";
import { endpointsFile, type AgentFolder } from "../../folder.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { Directory, type Changes } from "./directory.ts";
import { NodeResolver, readFileStamp, type NodeResolverOptions } from "./node-resolver.ts";

export interface StandInOrder extends Pick<NodeResolverOptions, "upstreams" | "dnsPort"> {
  readonly dataDir: string;
  readonly tasks: readonly Task[];
  /** The node's name, if the cluster has a private network. */
  readonly networkNode?: string;
  /** It ends by itself after so long. */
  readonly forMs: number;
}

/** As `aetherd agent --resolver`, it runs the stand-in. */
export const standInFlag = "--resolver";

const orderFile = "order.json";
const readyFile = "ready";
const startMs = 20_000;
const pollMs = 250;

const folderOf = (dataDir: string): ProxyFolder => new ProxyFolder(dataDir, "resolver");

export const hasStandIn = (dataDir: string): boolean => folderOf(dataDir).runs("proxy");
export const endStandIn = (dataDir: string): Promise<void> => folderOf(dataDir).clear();

/** Resolves when it listens. */
export async function startStandIn(order: StandInOrder): Promise<void> {
  const folder = folderOf(order.dataDir);
  await folder.clear();
  if (order.tasks.every(({ resolver }) => resolver === undefined)) return;
  folder.write(orderFile, JSON.stringify(order));
  folder.spawn("proxy", 'exec "$@"\n', [process.execPath, ...process.execArgv, process.argv[1] ?? "", "agent", standInFlag]);
  const isReady = (): boolean => existsSync(folder.pathOf(readyFile));
  await waitUntil(() => isReady() || !folder.runs("proxy"), startMs);
  if (isReady()) return;
  const why = folder.lastWordsOf("proxy") || "it says nothing";
  await folder.clear();
  throw new Error(`the stand-in of the node's resolver does not start: ${why}`);
}

/** Runs in the stand-in's folder. `openFolder` must return a folder that discards writes, because the agent holds the lock. */
export async function serveStandIn(openFolder: (dataDir: string) => AgentFolder): Promise<void> {
  const { dataDir, tasks, forMs, networkNode, ...settings } = JSON.parse(readFileSync(orderFile, "utf8")) as StandInOrder;
  const folder = openFolder(dataDir);
  const directory = new Directory(() => undefined);
  const identity = await folder.readIdentity();
  if (identity === null) return;
  let stamp = "";
  const follow = async (): Promise<void> => {
    const found = readFileStamp(join(dataDir, endpointsFile));
    const things = found === stamp ? null : await folder.read<Changes["things"]>(endpointsFile).catch(() => null);
    if (things !== null) directory.take({ whole: true, things, removed: [] });
    stamp = found;
  };
  await follow();
  const log = { info: () => undefined, warn: () => undefined };
  const key = await folder.keyOf(identity);
  const resolver = new NodeResolver({ ...settings, folder, log, key, zone: directory.zone });
  await resolver.resume(tasks, () => undefined);
  const view = networkNode === undefined ? null : await folder.readView().catch(() => null);
  if (networkNode !== undefined && view !== null) {
    const { PrivateNames } = await import("./private-names.ts");
    // The kernel keeps what the agent has told it.
    const network = { tunnels: undefined, pathTo: () => "unknown" as const, setEnvironment: async () => undefined };
    directory.hasApplicationPeers = portPolicyInView.entries(view)[0]?.[1].network?.mode === "enforcing";
    await new PrivateNames({
      node: networkNode,
      folder,
      log,
      key,
      directory,
      resolver,
      network,
      view: () => view,
      tasks: () => tasks,
    }).follow();
  }
  writeFileSync(readyFile, "");
  for (const end = performance.now() + forMs; performance.now() < end && existsSync(dataDir); await sleep(pollMs)) await follow();
}
