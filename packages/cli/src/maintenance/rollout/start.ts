import type { RolloutPlanAnswer } from "@aether/core/internal/maintenance/rollout/show";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { chooseDeployment, parsePlanFlags, readPlan, type PlanOptions } from "./api.ts";
import { followRollout } from "./follow.ts";
import { checkImage } from "./image-fault.ts";
import { formatPlan } from "./text.ts";

/** `aether rollout start [DEPLOYMENT]`. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => startRollout(api, call, shell));

export async function startRollout(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const options = parsePlanFlags(call);
  const digest = call.text("digest");
  if (digest !== undefined && !/^[0-9a-f]{16}$/.test(digest))
    throw usage("--digest takes 16 hex digits", "aether rollout plan prints them");
  const plan = await checkImage(api, await readPlan(api, await chooseDeployment(api, call), options));
  if (plan.blocker === null) requireWillingNode(plan);
  await confirmPlan(plan, shell, call.switched("yes") || digest !== undefined);
  await startPlan(api, { ...plan, digest: digest ?? plan.digest }, options, call, shell);
}

function requireWillingNode({ deployment, waves }: RolloutPlanAnswer): void {
  const targets = waves.flat();
  const [first] = targets;
  if (first === undefined || targets.some(({ refusal }) => refusal === null)) return;
  const message = printable(`every node would refuse this rollout; ${first.node}: ${first.refusal}`);
  throw new Failure(exit.rejected, message, `fix that first; each node's cause: aether rollout plan ${deployment}`, "conflict");
}

export async function confirmPlan(plan: RolloutPlanAnswer, shell: Shell, yes: boolean): Promise<void> {
  if (plan.blocker !== null) throw new Failure(exit.rejected, plan.blocker.message, plan.blocker.hint, "conflict");
  shell.err(formatPlan(plan, false, shell.columns));
  const count = plan.waves.flat().length;
  if (count > 0) await confirm(shell, `this drains and changes ${counted(count, "node")}`, yes);
}

export async function startPlan(
  api: Api,
  plan: RolloutPlanAnswer,
  options: PlanOptions,
  call: Invocation,
  shell: Shell,
): Promise<void> {
  // An empty plan has no digest. Zeros match no plan, so the start is refused if nodes have come to need a change meanwhile.
  const { deployment } = plan;
  const digest = plan.digest ?? "0".repeat(16);
  const { answer } = await clientOf(api).rollouts.start(
    deployment,
    once({ body: { ...options, digest, reason: call.text("reason") } }),
  );
  const { operation } = answer;
  const result = { deployment, operation };
  if (operation === null)
    return printResult(call, shell, result, `no node of ${deployment} is changed; nodes that come later get its system`);
  const begun = `rollout ${operation} has begun`;
  if (call.switched("detach"))
    return printResult(call, shell, result, `${begun}; follow it: aether rollout status ${deployment} --watch`);
  shell.err(`${begun}\n`);
  await followRollout(api, operation, call, shell);
}
