import type { DeploymentSummary } from "@aether/core/internal/delivery/application/shapes";
import { RollBackDeployment } from "@aether/core/internal/delivery/deployment/commands";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import { readAllStakes } from "../../base/placement/stakes.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { followToConclusion, requireServing, type Goal } from "./follow.ts";
import { deploymentsNamed, ofOneApplication } from "./targets.ts";

type Verb = "promote" | "rollback" | "complete" | "pause" | "resume";

/** `aether app promote|complete|pause|resume [NAME]` and `aether deploy rollback [NAME]`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const verb = call.command.path[1] as Verb;
    const all = ofOneApplication(await deploymentsNamed(api, call.args["name"]), call);
    const rollbacks = verb === "rollback" ? all.map(({ id }) => RollBackDeployment.unparsed(id, {})) : [];
    const body = {
      ...(verb === "rollback" && (await confirmStakes(shell, await readAllStakes(api, rollbacks), confirmedVolumes(call)))),
      reason: call.text("reason"),
      ...(verb === "promote" && { full: call.switched("full"), force: call.switched("force") }),
    };
    for (const { id } of addressed(all, verb)) await clientOf(api).deployments[verb](id, once({ body }));
    const following = { connection, call, shell };
    const goal = goalOf(verb, call);
    const ids = all.map(({ id }) => id);
    const services = all.map(({ service }) => service);
    return followToConclusion(following, ids, goal, {}, async (deployments) => {
      if (verb !== "complete" && goal === "end") await requireServing(following, services, deployments);
    });
  });

/** How far the command follows the deployments after the verb. */
function goalOf(verb: Verb, call: Invocation): Goal {
  if (verb === "rollback") return "back";
  if (verb === "complete") return "end";
  if (verb === "pause") return "rest";
  return call.switched("wait") ? "end" : "rest";
}

/**
 * The deployments to send the verb to, in order. Of services that are released together some may be at 100 % already, and `promote` skips
 * those. `complete` goes first to those that would refuse it, so that none completes alone. `pause` goes to those last, so that the others
 * are paused anyway.
 */
function addressed(all: readonly DeploymentSummary[], verb: Verb): readonly DeploymentSummary[] {
  const behind = all.filter(({ state }) => state !== "holding" && state !== "draining");
  if (verb === "promote") return behind.length === 0 ? all : behind;
  if (verb === "pause") return all.toSorted((a, b) => Number(a.state === "waiting") - Number(b.state === "waiting"));
  return verb === "complete" ? [...new Set([...behind, ...all])] : all;
}
