/** Answers the question `network-connect`: one TCP connection to an instance, closed before anything is sent. */
import { isInSubnet, parseIp, parseSubnet } from "@aether/core/internal/kernel/ip";
import type { ConnectAnswer, ConnectRequest } from "@aether/core/internal/network/protocol/report";
import type { NetworkPlan } from "./ports.ts";
import type { Programs } from "./programs.ts";
import { taskNamespace } from "./router/names.ts";

const timeoutMs = 3_000;

/** A process of its own, since a thread of Node.js cannot enter a namespace. It prints the outcome and the milliseconds. */
const script = `
const [host, port, localAddress] = process.argv.slice(1);
const startedAt = performance.now();
const end = (outcome) => process.stdout.write(outcome + " " + Math.round(performance.now() - startedAt), () => process.exit());
require("node:net")
  .connect({ host, port: Number(port), localAddress, timeout: ${timeoutMs} })
  .on("connect", () => end("connected"))
  .on("timeout", () => end("timed-out"))
  .on("error", ({ code }) => end(code === "ECONNREFUSED" ? "refused" : "unreachable"));`;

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
