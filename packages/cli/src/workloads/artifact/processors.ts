import { samplesMax } from "@aether/core/internal/cluster/agent/sample-limit";
import { clientOf, type Api } from "../../base/context/api.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { Failure } from "../../base/terminal/failure.ts";

/** The CPU architectures of a pool's nodes. Null unless all are known: a node may be unreachable, and a tenant may not read nodes. */
export async function readProcessors(api: Api, pool: string): Promise<readonly string[] | null> {
  const found = await askNodes(api, pool);
  return found.length === 0 || found.includes(undefined) ? null : found.filter((each) => each !== undefined);
}

/**
 * Those of the nodes that answer, which is enough to choose what to build for. The nodes `inUse` count alone if any of them answers, so
 * that a node with another processor does not change a running workload's image by joining.
 */
export async function readKnownProcessors(api: Api, pool: string, inUse: readonly string[] = []): Promise<readonly string[]> {
  const ofUsed = inUse.length === 0 ? [] : (await askNodes(api, pool, inUse)).filter((each) => each !== undefined);
  return ofUsed.length > 0 ? ofUsed : (await askNodes(api, pool)).filter((each) => each !== undefined);
}

/** A tenant may not read nodes, and finds none. An outage must not look the same, because unknown processors can change a running workload's key. */
async function readPool(api: Api, pool: string) {
  const all = await readActiveAgents(api).catch((error: unknown) => {
    if (error instanceof Failure && !isOutage(error)) return [];
    throw error;
  });
  return all.filter(({ agent }) => agent?.pool === pool);
}

/** Undefined stands for the nodes that do not answer. */
async function askNodes(api: Api, pool: string, only?: readonly string[]): Promise<readonly (string | undefined)[]> {
  const inPool = await readPool(api, pool);
  try {
    const nodes = inPool.filter(({ name }) => only?.includes(name) ?? true);
    // An agent that has reported has told the cluster its platform, which is then also known while the node is away.
    const found = new Set<string | undefined>(nodes.flatMap(({ agent }) => agent?.release?.platform.split("-")[1] ?? []));
    const names = nodes.flatMap(({ name, agent }) => (agent?.release === undefined ? name : []));
    for (let at = 0; at < names.length; at += samplesMax) {
      const page = names.slice(at, at + samplesMax);
      const { samples } = await clientOf(api).agents.telemetry({ query: { names: page.join(",") } });
      for (const name of page) found.add(samples.find((sample) => sample.name === name)?.telemetry?.versions.architecture);
    }
    return [...found];
  } catch (error) {
    if (error instanceof Failure) return [];
    throw error;
  }
}
