/** Whether the members' agents have joined the private network. What is missing is a warning, since the cluster is made. */
import { networkSectionIn, networkSettingsIn } from "@aether/core/internal/config/network-settings";
import type { NetworkNodeShown } from "@aether/core/internal/network/status/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const routerWaitMs = 120_000;

export async function verifyNetwork(b: Bootstrap, api: Api): Promise<void> {
  if (networkSettingsIn(b.plan.configuration) === undefined) return warnOfOpenNetwork(b);
  for (const { name, why } of await awaitRouters(b, api))
    b.steps.warn(`${name} is not in the private network yet${why === null ? "" : `: ${printable(why)}`}; see: aether network`);
}

/** Resolves with the nodes that have no router. */
function awaitRouters({ plan, steps }: Bootstrap, api: Api): Promise<readonly Pick<NetworkNodeShown, "name" | "why">[]> {
  const waiting = {
    what: "all nodes are in the private network",
    withinMs: routerWaitMs,
    inform: (text: string) => steps.inform(text),
  };
  return waitFor(waiting, async () => {
    const { nodes } = await clientOf(api).privateNetwork.status();
    const lacking = nodes.filter(({ state }) => state === "pending" || state === "unavailable");
    // A cloud's machine installs its packages after it has joined, so there "unavailable" may pass.
    const isSettled = nodes.length >= plan.size && lacking.every(({ state }) => state === "unavailable" && plan.cloud === null);
    return isSettled ? { ready: lacking } : { waiting: "waiting for the private network", orElse: lacking };
  });
}

function warnOfOpenNetwork({ plan, steps }: Bootstrap): void {
  const { mode, private_ports: isPrivate } = networkSectionIn(plan.configuration);
  // Only a cluster from the backup of an older one has no value.
  if (mode === undefined || isPrivate === undefined)
    steps.warn(
      "the cluster is as open as the one in the backup; to give it the protections of a new one: aether cluster protect",
    );
}
