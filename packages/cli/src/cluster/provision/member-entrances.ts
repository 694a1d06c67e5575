/** The entrances that `[members] entrances` asks for on a local cluster. On machines each member opens its own. */
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import { CloseEntrance, OpenEntrance } from "@aether/core/internal/delivery/ingress/commands";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { obstacleAt } from "@aether/node/internal/agent/delivery/ingress/free-port";
import { clientOf } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { ignoreOvertaken, submitCommand, type AgentWork } from "./agents.ts";

const portsTried = 100;

const listEntrances = async ({ connection: { api } }: AgentWork): Promise<readonly EntranceShown[]> =>
  (await clientOf(api).entrances.list()).entrances;

/** A node that is an entrance already keeps its settings. */
export async function openLocalEntrances(w: AgentWork, nodes: readonly string[]): Promise<void> {
  if (nodes.length === 0) return;
  const open = (await listEntrances(w)).filter(({ state }) => state !== "closing");
  const all = new Map(open.map(({ node, settings }) => [node, settings]));
  for (const node of nodes.filter((name) => !all.has(name))) {
    const settings = await localDefaults([...all.values()]);
    await submitCommand(w, OpenEntrance.of(node, { settings }));
    all.set(node, settings);
  }
}

export async function closeMemberEntrances(w: AgentWork): Promise<void> {
  for (const { node } of await listEntrances(w))
    if (isMemberName(node)) await submitCommand(w, CloseEntrance.of(node, {})).catch(ignoreOvertaken);
}

/** The nodes share this computer and may lack root. Each gets a loopback address, so that all can have the same ports. */
export async function localDefaults(others: readonly EntranceSettings[]): Promise<EntranceSettings> {
  let last = 1;
  while (others.some(({ address }) => address === `127.0.0.${last}`)) last++;
  const address = `127.0.0.${last}`;
  const firstFree = async (from: number): Promise<number> => {
    for (let port = from; port < from + portsTried; port++) if ((await obstacleAt(address, port)) === null) return port;
    throw new Failure(exit.failed, `${address} has no free port from ${from} on`, "name two with --http-port and --https-port");
  };
  const { httpPort = 8_080, httpsPort = 8_443 } = others.find((other) => other.address.startsWith("127.")) ?? {};
  return { address, httpPort: await firstFree(httpPort), httpsPort: await firstFree(httpsPort), proxy: "auto" };
}
