/**
 * Holds people's commands to the risk classes and the versions of the site's profile. Like the admins' guard it looks at the events that a
 * rule decides, so one line covers every command that leads to an operation. What the cluster does by itself, such as a drain's migration
 * or a scheduled snapshot, passes.
 */
import { UpgradeStarted } from "../../cluster/upgrade/events.ts";
import { compareVersions, versionOf } from "../../cluster/upgrade/versions.ts";
import { nothing, reject, type CommandType, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Noun } from "../../kernel/noun.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import type { World } from "../../kernel/world.ts";
import { agentUpgradeKind, type AgentUpgradeOrder } from "../../maintenance/agent-upgrade/order.ts";
import { OperationApproved, OperationRequested } from "../../maintenance/operation/events.ts";
import type { Policy } from "../../maintenance/operation/policy.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { singleOperatorRefusal, twoPeopleFields } from "../../maintenance/operation/two-people.ts";
import { nextOpening } from "../../maintenance/operation/windows.ts";
import { RebootRequested } from "../../maintenance/reboot/events.ts";
import { AdvanceRollout } from "../../maintenance/rollout/commands.ts";
import { RolloutRequested } from "../../maintenance/rollout/events.ts";
import type { RolloutSpec } from "../../maintenance/rollout/kind.ts";
import { VolumeJobRequested } from "../../storage/job/events.ts";
import { parentOf } from "../../storage/job/state.ts";
import { VolumeOriginSet } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { WorkloadRestarted } from "../../workloads/workload/events.ts";
import { nodesByVersion } from "./deviations.ts";
import { gatedEntries, gatedOperations, type GatedOperation } from "./risk-classes.ts";
import { profileOf, riskClassOf } from "./state.ts";

export const withSiteGates = (noun: Noun): Noun => ({
  ...noun,
  commands: noun.commands.map((type) => (type.roles.includes("operator") || isOnRequest(type) ? gated(type) : type)),
});

/** The leader starts a rollout, but only under a person's request. */
const isOnRequest = ({ type }: CommandType): boolean => type === AdvanceRollout.type;

const gated = (type: CommandType): CommandType => ({
  ...type,
  decide: (world, command, context) => {
    const decision = type.decide(world, command, context);
    const isPerson = context.actor.role === "operator";
    if ("rejected" in decision || !(isPerson || isOnRequest(type))) return decision;
    const events: DomainEvent[] = [];
    for (const event of decision.events) {
      const operation = operationOf(world, event);
      const passed =
        operation === undefined ? event : (versionRefusal(world, event) ?? passGate(world, operation, event, context));
      // A controller would repeat a refused command for ever.
      if ("rejected" in passed) return isPerson ? (passed as Rejection) : nothing;
      events.push(passed);
    }
    return { ...decision, events };
  },
});

const is = <E>(defined: { readonly type: string; readonly Type: E }, event: unknown): event is E =>
  (event as DomainEvent).type === defined.type;

const ofEvent = new Map<string, GatedOperation>([
  [WorkloadRestarted.type, "restart"],
  [VolumeOriginSet.type, "restoreNew"],
  [RebootRequested.type, "reboot"],
  [UpgradeStarted.type, "upgrade"],
  [RolloutRequested.type, "rollout"],
]);

function operationOf(world: World, event: DomainEvent): GatedOperation | undefined {
  if (is(OperationRequested, event)) return operationOfRequest(event);
  if (is(OperationApproved, event)) {
    // A request can wait for weeks, and a profile that has come since must be able to keep it from beginning.
    const row = world.get(operations, event.id)?.row;
    const operation = row && operationOfRequest(row);
    return operation && riskClassOf(world, operation) === "disabled" ? operation : undefined;
  }
  if (!is(VolumeJobRequested, event)) return ofEvent.get(event.type);
  const { kind } = event.task;
  if (kind === "restore") return world.get(volumes, parentOf(event.id))?.row.used === true ? "restore" : "restoreNew";
  return ({ snapshot: "snapshot", clone: "restoreNew", rollback: "restore" } as Record<string, GatedOperation>)[kind];
}

function operationOfRequest({ kind, spec }: { readonly kind: string; readonly spec: unknown }): GatedOperation | undefined {
  // A rollback is a person's answer to a fault, and waits for nothing.
  if (kind === "rollout" && (spec as RolloutSpec).direction === "back") return undefined;
  return gatedEntries.find(([, { kinds }]) => kinds?.includes(kind))?.[0];
}

const gateRefusal = (gate: string, why: string, hint: string): Rejection => ({
  ...reject("forbidden", `gate ${gate}: ${why}`, hint),
  gate,
});
const gatesHint = "see the classes and windows: aether site gate list";

/** The event as it may be written. */
function passGate(world: World, operation: GatedOperation, event: DomainEvent, context: DecideContext): DomainEvent | Rejection {
  const riskClass = riskClassOf(world, operation);
  const { title } = gatedOperations[operation];
  const profile = profileOf(world);
  const isTenant = tenantOf(context.actor) !== undefined;
  if (riskClass === "disabled") return gateRefusal("disabled", `the site's profile ${profile?.name} forbids ${title}`, gatesHint);
  if (isTenant && (riskClass === "operator" || riskClass === "two-people"))
    return gateRefusal(riskClass, `only the site's operators may start ${title}`, `ask an operator; ${gatesHint}`);
  if (riskClass === "two-people")
    return singleOperatorRefusal(world, operation) === null
      ? withTwoPeople(world, event)
      : gateRefusal(riskClass, `${title} needs two people, and the site has one operator`, "first: aether operator add NAME");
  if (!isTenant || riskClass !== "window") return event;
  const windows = profile?.operations.windows ?? [];
  const rule = `a tenant's people may start ${title} only in a window`;
  if (windows.length === 0) return gateRefusal("window", `${rule}, and the site has none`, "ask an operator");
  const opensAt = nextOpening(windows, context.at);
  if (opensAt <= context.at) return withPolicy(event, { windows });
  return gateRefusal("window", `${rule}; the next opens in ${spanText(opensAt - context.at)}`, gatesHint);
}

/** The digest stays that of the plan which the person has seen. */
const withPolicy = (event: DomainEvent, policy: Partial<Policy>): DomainEvent =>
  is(OperationRequested, event) ? { ...event, policy: { ...event.policy, ...policy } } : event;

const withTwoPeople = (world: World, event: DomainEvent): DomainEvent =>
  is(OperationRequested, event) ? { ...event, ...twoPeopleFields(world, event.policy) } : event;

/** A step towards the allowed versions is allowed, even if it does not reach them. */
function versionRefusal(world: World, event: DomainEvent): Rejection | null {
  const isOfAgents = is(OperationRequested, event) && event.kind === agentUpgradeKind;
  const order = isOfAgents ? (event.spec as AgentUpgradeOrder) : undefined;
  const [to, isBack] = is(UpgradeStarted, event) ? [event.to, event.back] : [order?.release, order?.allowOlder];
  const { min, max } = profileOf(world)?.versions ?? {};
  if (to === undefined) return null;
  const hint = "first adopt a profile that allows it; see: aether site profile show";
  if (isBack === true && min !== undefined && compareVersions(to, min) < 0)
    return gateRefusal("versions", `the site's profile allows no version below ${min}, such as ${versionOf(to)}`, hint);
  if (max === undefined || compareVersions(to, max) <= 0 || (isBack === true && runsNewer(world, to))) return null;
  return gateRefusal("versions", `the site's profile allows no version above ${max}, such as ${versionOf(to)}`, hint);
}

/** `--back` only permits an older version, so it alone does not show that this one is. */
const runsNewer = (world: World, version: string): boolean =>
  [...nodesByVersion(world).keys()].some((running) => compareVersions(running, version) > 0);
