/** Whether the members' agents have joined the private network. What is missing is a warning, since the cluster is made. */
import { setTimeout as sleep } from "node:timers/promises";
import { networkSectionIn, networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { levelSupports } from "@aether/core/internal/kernel/features";
import type { NetworkNodeShown } from "@aether/core/internal/network/status/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Bootstrap } from "../provision/steps.ts";

const routerWaitMs = 120_000;

export async function verifyNetwork(b: Bootstrap, api: Api, featureLevel: number): Promise<void> {
  if (networkSettingsIn(b.plan.configuration) === undefined || !levelSupports(featureLevel, "privateNetwork"))
    return warnOfOpenNetwork(b, featureLevel);
  for (const { name, why } of await awaitRouters(b, api))
    b.steps.warn(`${name} is not in the private network yet${why === null ? "" : `: ${printable(why)}`}; see: aether network`);
}

/** Resolves with the nodes that have no router. */
async function awaitRouters({ plan, steps }: Bootstrap, api: Api): Promise<readonly Pick<NetworkNodeShown, "name" | "why">[]> {
  const deadline = performance.now() + routerWaitMs;
  for (;;) {
    const { nodes } = await clientOf(api).privateNetwork.status();
    const lacking = nodes.filter(({ state }) => state === "pending" || state === "unavailable");
    // A cloud's machine installs its packages after it has joined, so there "unavailable" may pass.
    const isSettled = nodes.length >= plan.size && lacking.every(({ state }) => state === "unavailable" && plan.cloud === null);
    if (isSettled || performance.now() > deadline) return lacking;
    steps.say("waiting for the private network");
    await sleep(500);
  }
}

function warnOfOpenNetwork({ plan, steps }: Bootstrap, featureLevel: number): void {
  const { mode, private_ports: isPrivate } = networkSectionIn(plan.configuration);
  const inClear = "traffic between workloads on different nodes is not encrypted";
  // Only a cluster from the backup of an older one has no value.
  if (mode === undefined || isPrivate === undefined)
    steps.warn(
      "the cluster is as open as the one in the backup; to give it the protections of a new one: aether cluster protect",
    );
  if (mode !== undefined && mode !== "off")
    steps.warn(`${inClear}: for the private network, bundle_url or the image must be of 0.7.0 or later`);
  if (isPrivate === true && !levelSupports(featureLevel, "privateNetwork"))
    steps.warn("workloads' ports are open to strangers: for private ports, bundle_url or the image must be of 0.7.0 or later");
}
