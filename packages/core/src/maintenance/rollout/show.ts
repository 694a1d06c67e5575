/** Deployments, plans and nodes' systems as the API shows them. */
import * as Schema from "effect/Schema";
import type { Rejection } from "../../kernel/command.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { HostDeployment } from "../../metal/objects/host-deployment.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { operationEnds, outcomes } from "../operation/events.ts";
import { readyInstancesOn } from "../operation/instances.ts";
import { availabilityConflict } from "../operation/service-order.ts";
import { holdRefusal, planOperation } from "../operation/wave-plan.ts";
import { Policy } from "../operation/policy.ts";
import { advance, isCovered, openRefusal } from "./decide.ts";
import {
  desiredSystem,
  identifySystem,
  labelOf,
  reportOf,
  resolveImage,
  resolveSystem,
  runningSystem,
} from "./desired-system.ts";
import { Direction } from "./events.ts";
import { isInPlace } from "./in-place.ts";
import { rolloutKind } from "./kind.ts";
import { planRollout, type PlanOptions } from "./plan.ts";
import { System, SystemDriver, type SystemName } from "./protocol.ts";
import { attemptsAt, nodeSystems, pins, rollouts, type NodeSystemRow } from "./state.ts";

const Text = Schema.String;
const Name = named("SystemName", Schema.Struct({ id: Text, label: Text }));
const Problem = Schema.Struct({ message: Text, hint: Text });

export const NodeSystemAnswer = named(
  "NodeSystem",
  Schema.Struct({
    node: Text,
    /** Null: it is only pinned. */
    deployment: Schema.NullOr(Text),
    /** The system that it should run: its pin's image, or else its deployment's system. Null: it stays on what it runs. */
    desired: Schema.NullOr(Name),
    /** Null until its agent has said it. */
    running: Schema.NullOr(Name),
    previous: Schema.NullOr(Name),
    pin: Schema.NullOr(Schema.Struct({ system: Schema.NullOr(Name), by: Text, reason: Text })),
    /** Local changes to its system, one line each. These are the first lines; `driftCount` counts all. */
    drift: Schema.Array(Text),
    driftCount: Count,
    /** Why the driver cannot manage the node. */
    refusal: Schema.NullOr(Text),
    /** When it goes back by itself, while its system is unconfirmed. */
    trialUntil: Schema.NullOr(Count),
    /** Trials of `desired` that were not confirmed. */
    attempts: Count,
    last: Schema.NullOr(Schema.Struct({ operation: Text, outcome: Schema.Literals(outcomes) })),
  }),
);
export type NodeSystemAnswer = typeof NodeSystemAnswer.Type;

const summary = {
  name: Text,
  driver: SystemDriver,
  system: Name,
  /** The system as nodes get it and signers sign it, and when the deployment was last changed. */
  declared: Schema.Struct({ system: System, at: Count }),
  /** `unstarted`: no person has asked to roll out the deployment as it is. `halted`: its last rollout was stopped, or went back. */
  state: Schema.Literals(["unstarted", "requested", "rolling", "following", "halted"]),
  /** Why a rollout that is due cannot start. */
  blocker: Schema.NullOr(Problem),
  /** The id of the newest rollout's operation. */
  operation: Schema.NullOr(Text),
  total: Count,
  /** Nodes that run their desired system, or are pinned to what they run. */
  current: Count,
  pinned: Count,
  drifted: Count,
};
export const RolloutSummary = named("RolloutSummary", Schema.Struct(summary));
export type RolloutSummary = typeof RolloutSummary.Type;

const RolloutRecord = named(
  "RolloutRecord",
  Schema.Struct({
    operation: Text,
    direction: Direction,
    /** With `back`, the one that nodes left. */
    system: Text,
    label: Text,
    total: Count,
    /** As of its end. */
    done: Count,
    by: Text,
    at: Count,
    end: Schema.NullOr(Schema.Literals(operationEnds)),
    why: Text,
  }),
);

export const RolloutAnswer = named(
  "Rollout",
  Schema.Struct({ ...summary, nodes: Schema.Array(NodeSystemAnswer), history: Schema.Array(RolloutRecord) }),
);
export type RolloutAnswer = typeof RolloutAnswer.Type;

export const RolloutPlanAnswer = named(
  "RolloutPlan",
  Schema.Struct({
    deployment: Text,
    driver: SystemDriver,
    direction: Direction,
    system: Name,
    /** Null: no node needs a change. */
    digest: Schema.NullOr(Text),
    policy: Policy,
    /** Why a node that fails would stay as it is. */
    noWayBack: Schema.NullOr(Text),
    waves: Schema.Array(
      Schema.Array(
        Schema.Struct({
          node: Text,
          domain: Text,
          from: Schema.NullOr(Name),
          to: Name,
          drift: Schema.Array(Text),
          driftCount: Count,
          refusal: Schema.NullOr(Text),
          /** The instances, as WORKLOAD.SLOT, that its drain stops before a successor runs. A switch has none. */
          down: Schema.Array(Text),
          /** The service whose `min_available` would hold its drain now, as a clause. */
          protects: Schema.optionalKey(Text),
        }),
      ),
    ),
    current: Count,
    leftOut: Schema.Array(Schema.Struct({ node: Text, why: Text })),
    /** Why it cannot start now. */
    blocker: Schema.NullOr(Problem),
  }),
);
export type RolloutPlanAnswer = typeof RolloutPlanAnswer.Type;

const nameOf = (system: System): SystemName => ({ id: system.id, label: labelOf(system) });
const problemOf = (rejection: Rejection | null) => rejection && { message: rejection.message, hint: rejection.hint ?? "" };

export function showNodeSystem(world: World, node: string): NodeSystemAnswer | undefined {
  const stored = world.get(nodeSystems, node);
  const system = world.get(hostDeployments, stored?.row.deployment ?? "")?.row.system;
  if (stored !== undefined && system !== undefined) return describeNode(world, stored, resolveSystem(world, system));
  const pin = describePin(world, node);
  const unknown = { deployment: null, desired: null, running: null, previous: null, refusal: null, trialUntil: null, last: null };
  return pin === null ? undefined : { node, ...unknown, pin, drift: [], driftCount: 0, attempts: 0 };
}

function describePin(world: World, node: string): NodeSystemAnswer["pin"] {
  const pin = world.get(pins, node)?.row;
  if (pin === undefined) return null;
  return { system: pin.artifact === null ? null : nameOf(resolveImage(world, pin.artifact)), by: pin.by, reason: pin.reason };
}

function describeNode(world: World, { id: node, row }: Stored<NodeSystemRow>, deployed: System): NodeSystemAnswer {
  const desired = desiredSystem(world, node, deployed);
  const { previous = null, drift = [], driftCount = 0, refusal = null } = reportOf(row, deployed) ?? {};
  const running = runningSystem(world, node, row, deployed);
  return {
    node,
    deployment: row.deployment,
    desired: desired && nameOf(desired),
    running: desired !== null && running?.id === desired.id ? nameOf(desired) : running,
    previous: previous && identifySystem(world, node, previous),
    pin: describePin(world, node),
    drift,
    driftCount,
    refusal,
    trialUntil: row.trialUntil,
    attempts: attemptsAt(row, desired?.id ?? ""),
    last: row.last && { operation: row.last.operation, outcome: row.last.outcome },
  };
}

export const isCurrent = ({ desired, running }: NodeSystemAnswer): boolean => desired === null || desired.id === running?.id;
/** A node that is pinned to what it runs is not measured against the deployment's. */
export const hasDrifted = ({ desired, driftCount }: NodeSystemAnswer): boolean => desired !== null && driftCount > 0;

export function showRollout(world: World, name: string, deployment: HostDeployment, now: number): RolloutAnswer {
  const deployed = resolveSystem(world, deployment.system);
  const stored = world.get(rollouts, name);
  const nodes = world.by(nodeSystems, "deployment", name).map((node) => describeNode(world, node, deployed));
  // `advance` is asked only for its refusal, so the operation's id is a placeholder.
  const history = stored?.row.history ?? [];
  const due = advance(world, name, now, "00000000");
  return {
    name,
    driver: deployed.driver,
    system: nameOf(deployed),
    declared: { system: deployed, at: world.get(hostDeployments, name)?.at ?? 0 },
    state: stored !== undefined && (isCovered(world, name) || stored.row.state === "rolling") ? stored.row.state : "unstarted",
    blocker: "rejected" in due ? problemOf(due) : null,
    operation: history[0]?.operation ?? null,
    total: nodes.length,
    current: nodes.filter(isCurrent).length,
    pinned: nodes.filter(({ pin }) => pin !== null).length,
    drifted: nodes.filter(hasDrifted).length,
    nodes,
    history,
  };
}

export function showPlan(world: World, name: string, options: PlanOptions): RolloutPlanAnswer | Rejection {
  const plan = planRollout(world, name, options);
  if ("rejected" in plan) return plan;
  const { request, current, leftOut } = plan;
  const { spec } = plan.request;
  const planned = request.targets.length === 0 ? { digest: null, waves: [] } : planOperation(world, rolloutKind, request);
  if ("rejected" in planned) return planned;
  const waves = planned.waves.map((wave) =>
    wave.flatMap(({ node, domain }) => {
      const shown = showNodeSystem(world, node);
      const to = spec.direction === "back" ? shown?.previous : shown?.desired;
      if (shown === undefined || to === null || to === undefined) return [];
      const { running: from, drift, driftCount, refusal } = shown;
      const down = isInPlace(spec) ? [] : readyInstancesOn(world, node);
      const protects = down.length === 0 ? null : availabilityConflict(world)(node, new Set());
      return { node, domain, from, to, drift, driftCount, refusal, down, ...(protects !== null && { protects }) };
    }),
  );
  const rollbackOff = spec.rollback ? null : "the deployment has rollback = false";
  const noWayBack = spec.systems[0]?.driver === "packages" ? "the driver packages cannot roll back" : rollbackOff;
  const nodes = request.targets.map(({ node }) => node);
  return {
    deployment: name,
    driver: plan.driver,
    direction: spec.direction,
    system: { id: plan.system, label: spec.label },
    digest: planned.digest,
    policy: request.policy,
    noWayBack,
    waves,
    current,
    leftOut,
    blocker: problemOf(openRefusal(world, name) ?? holdRefusal(world, { nodes })),
  };
}
