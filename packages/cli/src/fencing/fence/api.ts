/** What the commands about fences ask of the cluster. */
import type { FenceShown, FenceLevelsShown } from "@aether/core/internal/fencing/fence/shapes";
import { nodeName } from "@aether/core/internal/kernel/grammar";
import type { PowerStatus } from "@aether/core/internal/fencing/power/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { listRoute } from "../../base/context/list-items.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { runWithApi } from "../../base/context/connection.ts";

export const fencesRoute = listRoute("fences", "list", "fences", ({ node }) => node);

export const readFence = (api: Api, node: string): Promise<FenceShown> => clientOf(api).fences.get(node);
export const readFenceLevels = (api: Api, node: string): Promise<FenceLevelsShown> => clientOf(api).fences.levels(node);
export const readPower = (api: Api, node: string): Promise<PowerStatus> =>
  clientOf(api).power.status(node, { timeoutMs: 30_000 });

export function withNode(call: Invocation, shell: Shell, use: (api: Api, node: string) => Promise<void>): Promise<number> {
  const given = call.arg("node");
  if (!/^\d+$/.test(given) && !nodeName.pattern.test(given.toLowerCase()))
    throw usage(`${JSON.stringify(given.slice(0, 64))} is no name of a node`, "see: aether node list");
  return runWithApi(call, shell, async (api) => use(api, await nodeNamed(api, given)));
}

export function parseReason(call: Invocation): { readonly because: string } {
  const because = call.text("reason")?.trim() ?? "";
  if (because === "" || because.length > 500)
    throw usage("--reason takes 1 to 500 characters", "it is written into the log, for whoever asks later why");
  return { because };
}

/** Lets a polling loop wait through an outage: the node that is switched off may be the leader, or the member that was asked. */
export function waitOutOutage(error: unknown): { readonly waiting: string } {
  if (isOutage(error)) return { waiting: error.message };
  throw error;
}
