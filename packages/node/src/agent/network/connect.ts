/** Answers the question `network-connect`: one TCP connection to an instance, closed before anything is sent. */
import { isInSubnet, parseIp, parseSubnet } from "@aether/core/internal/kernel/ip";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { ConnectAnswer, ConnectRequest } from "@aether/core/internal/network/protocol/report";
import type { NetworkPlan } from "./ports.ts";
import type { Programs } from "./programs.ts";
import { taskNamespace } from "./router/names.ts";

const script = embed(import.meta.url, "./connect.program.ts");

/** `router` is the name of the router's namespace. Only a task with a veth has a namespace to call from; for others the node calls. */
export async function tryConnection(
  host: Programs,
  router: string,
  plan: NetworkPlan,
  { from, address, port }: ConnectRequest,
): Promise<ConnectAnswer> {
  const range = parseSubnet(plan.settings.range);
  if (range === null || !isInSubnet(parseIp(address), range)) throw new Error(`${address} is not in the private network`);
  const instance = from === "entrance" ? undefined : plan.instances.find(({ placement }) => placement === from.placement);
  if (from !== "entrance" && instance === undefined) throw new Error("the caller has not joined the private network yet");
  const hostSource = from === "entrance" ? plan.own.entrance : plan.own.agent;
  const isInside = instance?.link === "veth";
  const place = isInside ? host.inNamespace(taskNamespace(router, instance.placement)) : host;
  const source = isInside ? instance.address : hostSource;
  const [outcome, tookMs] = (await place.run([process.execPath, "-e", script, address, String(port), source])).split(" ");
  return {
    outcome: outcome as ConnectAnswer["outcome"],
    tookMs: Number(tookMs),
    isFromNode: instance !== undefined && !isInside,
    appliedIndex: plan.index,
  };
}
