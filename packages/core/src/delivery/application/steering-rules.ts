/** What a person may do to a deployment that is under way. */
import * as commands from "../deployment/commands.ts";
import { advance, deployments, isLastStep, isSuspended, phaseOf, type Deployment } from "../deployment/state.ts";
import { allows, isFinal, type State } from "../deployment/transitions.ts";
import { reject, nothing, type Command, type Decide, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { percentText } from "../release/rollout.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { nameOfWorkload, titleOfDeployment } from "../../workloads/names/resolve.ts";
import { promoteCandidate } from "./progress.ts";
import { visibleService } from "./state.ts";

export const noDeployment = (id: string): Rejection =>
  reject("not_found", `there is no deployment ${id}`, "see: aether app history");

export const visibleDeployment = (world: World, caller: Identity, id: string): Deployment | undefined =>
  visibleService(world, caller, serviceOf(id)) && world.get(deployments, id);

export const steeringRules = [
  commands.PromoteDeployment.decidedBy(
    withDeployment((world, deployment, { full = false, force = false, reason }) => {
      const { id, row } = deployment;
      // A wait in "preparing" comes before the step's traffic, so a promotion approves this step. Later it moves on to the next one.
      const isBeforeStep = phaseOf(row) === "preparing";
      if (!allows(row.state, "promoted") || (!isBeforeStep && isLastStep(row))) return illegal(world, deployment, "promoted");
      const { verdict, why } = row.stage?.judged ?? {};
      if (verdict === "worse" && !force)
        return reject(
          "conflict",
          `${titleOfDeployment(world, id)} is worse than the release before: ${why}`,
          "add --force to promote it all the same",
        );
      if (isSuspended(row) && !force)
        return reject("conflict", `${titleOfDeployment(world, id)} is ${row.reason}`, "add --force to promote it all the same");
      const nextStep = isBeforeStep ? row.step : row.step + 1;
      const step = full ? row.rollout.steps.length - 1 : nextStep;
      return { events: [advance(deployment, "promoted", "preparing", { step, reason: noted("promoted", reason) })] };
    }),
  ),
  commands.PauseDeployment.decidedBy(
    withDeployment((world, deployment, { reason }) => {
      if (deployment.row.state === "waiting") return pauseRefusal(world, deployment) ?? nothing;
      if (!allows(deployment.row.state, "pause-requested")) return illegal(world, deployment, "paused");
      return {
        events: [advance(deployment, "pause-requested", "waiting", { waitsFor: "paused", reason: noted("paused", reason) })],
      };
    }),
  ),
  commands.ResumeDeployment.decidedBy(
    withDeployment((world, deployment, { reason }) => {
      const { id, row } = deployment;
      if (row.waiting === null) return allows(row.state, "pause-requested") ? nothing : illegal(world, deployment, "resumed");
      if (row.waiting.for === "gate")
        return reject(
          "illegal_transition",
          `${titleOfDeployment(world, id)} waits at a gate`,
          `to open it: aether app promote ${nameOfWorkload(world, id)}`,
        );
      return { events: [advance(deployment, "resume-requested", row.waiting.in, { reason: noted("resumed", reason) })] };
    }),
  ),
  commands.RollBackDeployment.decidedBy(
    withDeployment((world, deployment, { reason }) => {
      if (["rolling-back", "rolled-back", "cancelled"].includes(deployment.row.state)) return nothing;
      const events = abort(deployment, noted("rolled back by request", reason));
      return events.length === 0 ? illegal(world, deployment, "rolled back") : { events };
    }),
  ),
  commands.CompleteDeployment.decidedBy(
    withDeployment((world, deployment, { reason }) => {
      const { id, row } = deployment;
      if (row.state === "draining" || row.state === "completed") return nothing;
      if (phaseOf(row) === "holding")
        return {
          events: promoteCandidate(serviceOf(id), deployment, "completed-by-request", noted("completed by request", reason)),
        };
      const name = nameOfWorkload(world, id);
      if (isSuspended(row))
        return reject(
          "conflict",
          `${titleOfDeployment(world, id)} is ${row.reason}`,
          `to go on all the same: aether app promote ${name} --force`,
        );
      if (!allows(row.state, "promoted")) return illegal(world, deployment, "completed");
      const hint = `first give it all requests: aether app promote ${name} --full`;
      return reject(
        "illegal_transition",
        `${titleOfDeployment(world, id)} has only ${percentText(row.confirmed ?? 0)} of the traffic`,
        hint,
      );
    }),
  ),
];

/** Cancels a queued deployment, or rolls back one that has begun. No events if it is too late, or it is on its way back already. */
export function abort(deployment: Deployment, reason: string): readonly DomainEvent[] {
  if (deployment.row.state === "queued") return [advance(deployment, "cancelled", "cancelled", { reason })];
  return allows(deployment.row.state, "rollback-requested")
    ? [advance(deployment, "rollback-requested", "rolling-back", { reason })]
    : [];
}

/** Refuses to pause a wait that ends by itself, which a pause would not prevent. Any other wait is as good as a pause. */
function pauseRefusal(world: World, { id, row }: Deployment): Rejection | undefined {
  const { waiting, rollout } = row;
  const name = nameOfWorkload(world, id);
  if (isSuspended(row))
    return reject(
      "illegal_transition",
      `${titleOfDeployment(world, id)} is suspended, and cannot be paused`,
      `to go back: aether deploy rollback ${name}`,
    );
  if (waiting?.for === "proxy-behind")
    return reject(
      "illegal_transition",
      `${titleOfDeployment(world, id)} waits for an entrance, and goes on when that confirms`,
      "pause it then; see: aether ingress route list",
    );
  if (waiting?.for !== "gate" || rollout.gateMs === null) return undefined;
  const hint = `to go on: aether app promote ${name}; to go back: aether deploy rollback ${name}`;
  return reject(
    "illegal_transition",
    `${titleOfDeployment(world, id)} waits at a gate, and a pause cannot stop its gate_timeout of ${rollout.gateMs / 1_000} s`,
    hint,
  );
}

const noted = (what: string, reason = ""): string => (reason === "" ? what : `${what}: ${reason}`);

function illegal(world: World, { id, row }: Deployment, done: string): Rejection {
  const back = `to go back to the release before: aether app rollback ${nameOfWorkload(world, serviceOf(id))}`;
  const name = nameOfWorkload(world, id);
  const hints: Partial<Record<State, string>> = {
    holding: `to end the hold: aether app complete ${name}`,
    draining: back,
    completed: back,
  };
  const usual = isFinal(row.state) ? "to try again: aether deploy FILE" : `follow it: aether app status ${name} --watch`;
  return reject(
    "illegal_transition",
    `${titleOfDeployment(world, id)} is ${row.state}, and cannot be ${done}`,
    hints[phaseOf(row)] ?? usual,
  );
}

function withDeployment<C extends Command>(rule: (world: World, deployment: Deployment, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    const deployment = visibleDeployment(world, context.actor, command.id);
    return deployment === undefined
      ? noDeployment(command.id)
      : (actorRefusal(world, context) ?? rule(world, deployment, command));
  };
}
