import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { watchOperation } from "../operation/follow.ts";
import { chooseDeployment, readPlan, readRollout } from "./api.ts";
import { confirmPlan, startPlan } from "./start.ts";
import { formatPlan } from "./text.ts";

const back = { direction: "back" } as const;

/** `aether rollout rollback [DEPLOYMENT]`. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => rollBack(api, call, shell));

export async function rollBack(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const name = await chooseDeployment(api, call);
  // The plan is read first: if a rollback is impossible, this fails before the open rollout is cancelled.
  let plan = await readPlan(api, name, back);
  if (call.switched("dry-run")) return printResult(call, shell, plan, formatPlan(plan, false, shell.columns).trimEnd());
  const open = (await readRollout(api, name)).history.find(({ end, direction }) => end === null && direction === "forward");
  if (open !== undefined) {
    await confirm(shell, `this cancels rollout ${open.operation}, and waits for its trials`, call.switched("yes"));
    await clientOf(api).operations.cancel(open.operation, once());
    await watchOperation(api, open.operation, shell);
    plan = await readPlan(api, name, back);
  }
  await confirmPlan(plan, shell, call.switched("yes"));
  await startPlan(api, plan, back, call, shell);
}
