import type { Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { chooseDeployment, parsePlanFlags, readPlan } from "./api.ts";
import { checkImage } from "./image-fault.ts";
import { formatPlan } from "./text.ts";

/** `aether rollout plan [DEPLOYMENT]`. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => printPlan(api, call, shell));

export async function printPlan(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const plan = await checkImage(api, await readPlan(api, await chooseDeployment(api, call), parsePlanFlags(call)));
  printResult(call, shell, plan, formatPlan(plan, call.output === "wide", shell.columns).trimEnd());
}
