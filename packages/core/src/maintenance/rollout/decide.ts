/**
 * When a rollout starts. Invariant: a rollout starts only on a person's request, and a request covers one revision (a digest) of the host
 * deployment. Once it is fulfilled, the row is `following`: under the same request, further rollouts start by themselves for nodes that
 * appear later.
 */
import { agents } from "../../cluster/agent/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { nothing, reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { cancelOperation } from "../operation/decide.ts";
import { startOperation } from "../operation/wave-plan.ts";
import { operations, targets, type OperationRow } from "../operation/state.ts";
import { findUnassigned } from "./assignment.ts";
import { AdvanceRollout, StartRollout } from "./commands.ts";
import { reportOf, resolveSystem } from "./desired-system.ts";
import { RolloutForgotten, RolloutRecorded, RolloutSatisfied, RolloutStarted } from "./events.ts";
import { rolloutKind, type RolloutSpec } from "./kind.ts";
import { planRollout, type RolloutPlan } from "./plan.ts";
import type { System } from "./protocol.ts";
import { nodeSystems, reportsMs, revisionOf, rollouts } from "./state.ts";

type Events = readonly DomainEvent[];

export const rolloutRules = [
  StartRollout.decidedBy((world, command, context) => {
    const { id: name, digest, reason = "" } = command;
    const plan = actorRefusal(world, context) ?? openRefusal(world, name) ?? planRollout(world, name, command);
    if ("rejected" in plan) return plan;
    const { request } = plan;
    if (request.targets.length === 0 && request.spec.direction === "back")
      return reject(
        "conflict",
        `no node of ${name} can go back from ${request.spec.label}`,
        `see: aether rollout status ${name}`,
      );
    // `bits` are random hex digits, which give the operation its id.
    const operation = request.targets.length === 0 ? null : context.bits.slice(0, 8);
    const events = start(world, operation ?? "", { ...plan, request: { ...request, digest, reason } }, context.actor.name);
    return "rejected" in events ? events : { events: [...recordEnds(world, name), ...events], answer: { operation } };
  }),
  AdvanceRollout.decidedBy((world, { id }, { at, bits }) => {
    const events = advance(world, id, at, bits.slice(0, 8));
    return "rejected" in events ? nothing : { events };
  }),
];

export const specOf = ({ spec }: OperationRow): RolloutSpec => spec as RolloutSpec;

export const findOpenOperation = (world: World, name: string): Stored<OperationRow> | undefined =>
  world.by(operations, "is", "open").find(({ row }) => row.kind === rolloutKind.name && specOf(row).deployment === name);

export function openRefusal(world: World, name: string): Rejection | null {
  const id = findOpenOperation(world, name)?.id;
  const hint = `follow it: aether rollout status ${name} --watch; or: aether operation cancel ${id}`;
  return id === undefined ? null : reject("conflict", `rollout ${id} of ${name} has not ended`, hint);
}

/** What the rows call for without a person, or why a rollout that is due cannot start. `operation` is the id that it would get. */
export function advance(world: World, name: string, now: number, operation: string): Events | Rejection {
  const stored = world.get(rollouts, name);
  const deployment = world.get(hostDeployments, name)?.row;
  if (stored === undefined) return [];
  const { row } = stored;
  const recorded = recordEnds(world, name);
  const open = findOpenOperation(world, name);
  if (recorded.length > 0) return recorded;
  const revision = deployment && revisionOf(deployment);
  if (open !== undefined) {
    const isOutdated = specOf(open.row).direction === "forward" && specOf(open.row).revision !== revision;
    const why = `the host deployment was ${deployment === undefined ? "removed" : "changed"}`;
    return isOutdated ? cancelOperation(world, open.id, why) : [];
  }
  if (deployment === undefined)
    return [...cancelEarlier(world, name, "the host deployment was removed"), RolloutForgotten.of(name, {})];
  if (!isCovered(world, name) || (row.state !== "requested" && row.state !== "following")) return [];
  const isCatchingUp = row.state === "following";
  if (!isCatchingUp && !isReadyToPlan(world, name, resolveSystem(world, deployment.system), now >= row.since + reportsMs))
    return [];
  const plan = planRollout(world, name, { isCatchingUp });
  if ("rejected" in plan) return plan;
  if (isCatchingUp && plan.request.targets.length === 0) return [];
  const reason = isCatchingUp ? "nodes that lack the system have appeared" : `${row.by} has applied the deployment`;
  return start(world, operation, { ...plan, request: { ...plan.request, reason } }, row.by);
}

/**
 * Whether a person's request covers the deployment's current revision. A request from before a recovery of the cluster does not: the
 * recovery may have lost a later one, such as a rollback.
 */
export function isCovered(world: World, name: string): boolean {
  const stored = world.get(rollouts, name);
  const deployment = world.get(hostDeployments, name)?.row;
  if (stored === undefined || deployment === undefined) return false;
  return revisionOf(deployment) === stored.row.revision && !isInherited(world, stored.row.index);
}

/** Planning waits until every node is assigned to its deployment and, unless it `isLate`, until the reachable ones have said what they run. */
function isReadyToPlan(world: World, name: string, deployed: System, isLate: boolean): boolean {
  const nodes = isLate ? [] : world.by(nodeSystems, "deployment", name);
  const awaitsReport = nodes.some(
    ({ id, row }) => reportOf(row, deployed) === null && world.get(agents, id)?.row.contact === "reachable",
  );
  return !awaitsReport && findUnassigned(world).length === 0;
}

function start(world: World, operation: string, { system, request }: RolloutPlan, by: string): Events | Rejection {
  const { deployment, revision, direction, label } = request.spec;
  const total = request.targets.length;
  const replaced = cancelEarlier(world, deployment, `${by} has replaced it`);
  if (total === 0) return [...replaced, RolloutSatisfied.of(deployment, { revision })];
  const started = startOperation(world, rolloutKind, operation, request);
  if ("rejected" in started) return started;
  return [
    ...replaced,
    ...started.events,
    RolloutStarted.of(deployment, { revision, operation, direction, system, label, total, by }),
  ];
}

/** Cancels the earlier rollouts. One that has failed would keep its alert, and could be resumed against the person's newer request. */
const cancelEarlier = (world: World, name: string, why: string): Events =>
  (world.get(rollouts, name)?.row.history ?? []).flatMap(({ operation }) => cancelOperation(world, operation, why));

/** Events that copy each operation's end into the rollout's history, where the two differ. A resumed operation has its end taken back. */
const recordEnds = (world: World, name: string): Events =>
  (world.get(rollouts, name)?.row.history ?? []).flatMap(({ operation, end: known }) => {
    const row = world.get(operations, operation)?.row;
    if (row === undefined || (row.ended?.as ?? null) === known) return [];
    const done = world.countBy(targets, "state", `${operation}/done`);
    return RolloutRecorded.of(name, { operation, end: row.ended?.as ?? null, done, why: row.stopped?.why ?? "" });
  });
