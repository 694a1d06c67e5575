import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** `aether node pin NODE` and `aether node unpin NODE`. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => changePin(api, call, shell));

export async function changePin(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const node = await nodeNamed(api, call.arg("node"));
  const { rollouts } = clientOf(api);
  if (call.command.path.at(-1) === "unpin") await rollouts.unpin(node, once());
  else await rollouts.pin(node, once({ body: { artifact: call.text("artifact"), reason: call.text("reason") } }));
  const system = await orNull(rollouts.system(node));
  const { pin = null, deployment = null, desired = null, running = null } = system ?? {};
  const now =
    pin === null ? `${node} is not pinned any more` : `${node} is pinned to ${pin.system?.label ?? "the system that it runs"}`;
  const next =
    desired === null || desired.id === running?.id
      ? ""
      : `, and lacks ${desired.label}; see: aether rollout status ${deployment}`;
  printResult(call, shell, system ?? { node, pin }, printable(now + next));
}
