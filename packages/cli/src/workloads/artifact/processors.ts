import { samplesMax } from "@aether/core/internal/cluster/agent/sample-limit";
import { clientOf, type Api } from "../../base/context/api.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { Failure } from "../../base/terminal/failure.ts";

/** The CPU architectures of a pool's nodes. Null unless all are known: a node may be unreachable, and a tenant may not read nodes. */
export async function readProcessors(api: Api, pool: string): Promise<readonly string[] | null> {
  const found = await askNodes(api, pool);
  return found.length === 0 || found.includes(undefined) ? null : found.filter((each) => each !== undefined);
}

/** Those of the nodes that answer, which is enough to choose what to build for. */
export const readKnownProcessors = async (api: Api, pool: string): Promise<readonly string[]> =>
  (await askNodes(api, pool)).filter((each) => each !== undefined);

/** Undefined stands for the nodes that do not answer. */
async function askNodes(api: Api, pool: string): Promise<readonly (string | undefined)[]> {
  try {
    const names = (await readActiveAgents(api)).flatMap(({ name, agent }) => (agent?.pool === pool ? name : []));
    const found = new Set<string | undefined>();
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
