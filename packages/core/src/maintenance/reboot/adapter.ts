/** Reboots keep their released rows and events. This shows the rows to the runner as an operation, and translates its events back. */
import type { DisruptionEvent } from "../../cluster/disruption/events.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { OperationEvent, TargetEvent, TargetStepBegun } from "../operation/events.ts";
import { cutWhy } from "../operation/move-target.ts";
import { endDrain } from "../operation/node-state.ts";
import type { Adapter, Operation } from "../operation/operation.ts";
import { defaultPolicy } from "../operation/policy.ts";
import { newTarget, type OperationRow, type TargetRow, type TargetState } from "../operation/state.ts";
import * as events from "./events.ts";
import { rebootKind } from "./kind.ts";
import { keptMs, nodeReboots, reboots, type NodeRebootRow, type NodeRebootState, type RebootRow } from "./state.ts";

type Events = readonly DomainEvent[];
/** One node's part in a reboot, which the runner sees as a target. */
type Part = Stored<NodeRebootRow>;

export const rebootAdapter: Adapter = {
  ids: (world) => Array.from(world.all(reboots), ({ id }) => id),
  find(world, id) {
    const reboot = world.get(reboots, id);
    return reboot && asOperation(world, reboot);
  },
  translate(world, { id, row }, made): Decision {
    const isTranslatable = (event: DomainEvent): boolean =>
      event.type === "OperationResumed"
        ? row.stopped === null && event["maxUnavailable"] === row.policy.maxUnavailable
        : event.type === "OperationPaused" || (event.type === "OperationStopped" && row.ended === null);
    return made.every(isTranslatable)
      ? { events: made.flatMap((event) => translate(world, id, event)) }
      : reject(
          "conflict",
          "a reboot can only be paused, resumed as it was, and cancelled while it runs",
          "start another: aether node reboot --help",
        );
  },
};

const stateAndStep: Readonly<Record<NodeRebootState, readonly [TargetState, step: string | null]>> = {
  checking: ["preparing", "check"],
  queued: ["queued", null],
  draining: ["active", "drain"],
  rebooting: ["active", "reboot"],
  booted: ["active", "settle"],
  resuming: ["active", "undrain"],
  done: ["done", null],
  failed: ["failed", null],
  skipped: ["skipped", null],
};

/** For each state of a target, the key of the index `state` of `nodeReboots`. `failure` covers both `failed` and `needs-operator`. */
const indexKeys: Readonly<Partial<Record<TargetState | "failure", string>>> = {
  preparing: "checking",
  queued: "queued",
  active: "busy",
  done: "done",
  skipped: "skipped",
  failure: "failed",
};

export function asOperation(world: World, { id, row }: Stored<RebootRow>): Operation {
  const inState = (state: TargetState | "failure"): readonly TargetRow[] =>
    state === "failed" || state === "needs-operator"
      ? inState("failure").filter((target) => target.state === state)
      : world.by(nodeReboots, "state", `${id}/${indexKeys[state]}`).map(asTarget);
  return {
    id,
    row: asOperationRow(world, id, row),
    kind: rebootKind,
    target(node) {
      const part = world.get(nodeReboots, node);
      return part?.row.reboot === id ? asTarget(part) : undefined;
    },
    count(state) {
      // A later reboot takes over the rows of its nodes.
      if (state === "done" && row.ended !== null) return row.ended.done;
      return state in indexKeys ? world.countBy(nodeReboots, "state", `${id}/${indexKeys[state]}`) : inState(state).length;
    },
    targets: inState,
    queue: inState,
    // `atOnce` counts only the reboot's own nodes.
    unavailable: () => [],
  };
}

function asOperationRow(world: World, id: string, row: RebootRow): OperationRow {
  const { atOnce, drainMs, bootMs, healthyMs, reason, requested, stopped, ended, paused = null } = row;
  const isLeftDrained = (): boolean => world.by(nodeReboots, "state", `${id}/failed`).some((part) => part.row.oldBoot !== null);
  return {
    kind: rebootKind.name,
    title: rebootKind.title(row),
    spec: { drainMs, bootMs, healthyMs },
    policy: { ...defaultPolicy, waves: [], maxUnavailable: atOnce },
    digest: "",
    waves: [ended?.total ?? countsOf(world, id).total],
    reason,
    requested,
    approved: null,
    paused,
    wave: 0,
    soakUntil: null,
    deferredUntil: null,
    stopped,
    ended: ended && {
      as: isLeftDrained() ? "needs-operator" : (stopped?.as ?? "completed"),
      at: ended.at,
      keptUntil: ended.at + keptMs,
    },
  };
}

function asTarget({ id, row }: Part): TargetRow {
  // `oldBoot` is set when the node gets its order to reboot.
  const [state, step] = stateAndStep[row.state];
  const hasChanged = row.oldBoot !== null;
  const { incarnation, until, undrains, instances = [], why } = row;
  return {
    ...newTarget(row.reboot, id, row.since),
    state: state === "failed" && hasChanged ? "needs-operator" : state,
    boot: row.newBoot ?? row.oldBoot ?? "",
    isDown: step === "reboot" || step === "settle",
    step,
    hasChanged,
    incarnation,
    until,
    undrains,
    instances,
    why,
  };
}

/** The reboot's events for one event of the runner. Events of other nouns stay as they are, but a disruption gets the purpose "reboot". */
export function translate(world: World, id: string, made: DomainEvent): Events {
  const event = made as OperationEvent | TargetEvent | DisruptionEvent;
  const node = made.id.slice(id.length + 1);
  if (event.type === "OperationStopped") return stop(world, id, event.as, event.why);
  if (event.type === "OperationEnded") return [events.RebootEnded.of(id, countsOf(world, id))];
  if (event.type === "OperationPaused") return [events.RebootPaused.of(id, { reason: event.reason })];
  if (event.type === "OperationResumed") return [events.RebootUnpaused.of(id, {})];
  if (event.type === "TargetStepBegun") return [stepEvent(node, event)];
  if (event.type === "TargetInterrupted") return [events.NodeRebootAccepted.of(node, {})];
  if (event.type === "TargetEnded")
    return [
      event.outcome === "done" ? events.NodeRebootCompleted.of(node, {}) : events.NodeRebootFailed.of(node, { why: event.why }),
    ];
  return [event.type === "DisruptionBegun" ? { ...event, purpose: "reboot" } : made];
}

function stepEvent(
  node: string,
  { step, boot, until, undrains = false, instances = [] }: typeof TargetStepBegun.Type,
): DomainEvent {
  if (step === "drain") return events.NodeRebootBegun.of(node, { undrains, until, ...(instances.length > 0 && { instances }) });
  if (step === "reboot") return events.NodeRebootOrdered.of(node, { boot, until });
  return step === "settle"
    ? events.NodeRebootObserved.of(node, { boot, healthyAt: until })
    : events.NodeRebootResumed.of(node, { until });
}

export const countsOf = (world: World, id: string) => ({
  total: world.countBy(nodeReboots, "reboot", id),
  done: world.countBy(nodeReboots, "state", `${id}/done`),
});

/** Stops the reboot, and skips the nodes that have no order to reboot yet. The others go on to the end. */
export function stop(world: World, id: string, as: "failed" | "cancelled", why: string): Events {
  const untouched = ["checking", "queued", "draining"].flatMap((state) => world.by(nodeReboots, "state", `${id}/${state}`));
  return [
    events.RebootStopped.of(id, { as, why: cutWhy(why) }),
    ...untouched.flatMap((part) => [events.NodeRebootSkipped.of(part.id, {}), ...endDrain(world, asTarget(part))]),
  ];
}

/** A node that may have rebooted stays as it is, for a person to look at. */
export const fail = (world: World, part: Part, why: string): Events => [
  events.NodeRebootFailed.of(part.id, { why: cutWhy(why) }),
  ...(part.row.state === "draining" ? endDrain(world, asTarget(part)) : []),
];
