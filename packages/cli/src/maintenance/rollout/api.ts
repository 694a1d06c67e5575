/** What the rollout commands share: the connection, the choice of a host deployment, and reads of its rollout and plan. */

import type { RolloutAnswer, RolloutPlanAnswer } from "@aether/core/internal/maintenance/rollout/show";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";

export interface PlanOptions {
  readonly direction?: "back";
  readonly allowOlder?: boolean;
  readonly ignoreWindows?: boolean;
}

/** The argument, or else the only deployment. */
export async function chooseDeployment(api: Api, call: Invocation): Promise<string> {
  const given = call.args["deployment"];
  if (given !== undefined && !/^[A-Za-z0-9][\w.-]{0,62}$/.test(given))
    throw usage("that is no name of a host deployment", "see: aether rollout status");
  if (given !== undefined) return given;
  const [only, ...more] = (await clientOf(api).rollouts.list()).deployments.map(({ name }) => name);
  if (only === undefined)
    throw new Failure(exit.notFound, "the cluster has no host deployment", "see docs/guides/maintenance/rollouts.md");
  if (more.length > 0) throw usage("the cluster has several host deployments", `name one: ${[only, ...more].join(", ")}`);
  return only;
}

export const readRollout = (api: Api, name: string): Promise<RolloutAnswer> => clientOf(api).rollouts.get(name);

export const parsePlanFlags = (call: Invocation): PlanOptions => ({
  allowOlder: call.switched("allow-older"),
  ignoreWindows: call.switched("ignore-windows"),
});

export const readPlan = (
  api: Api,
  name: string,
  { direction, allowOlder, ignoreWindows }: PlanOptions,
): Promise<RolloutPlanAnswer> =>
  clientOf(api).rollouts.plan(name, {
    query: {
      direction,
      allowOlder: allowOlder === true ? "true" : "false",
      ignoreWindows: ignoreWindows === true ? "true" : "false",
    },
  });
