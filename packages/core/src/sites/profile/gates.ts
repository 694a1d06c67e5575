/**
 * Holds people's commands to the risk classes and the versions of the site's profile (docs/internals/sites.md).
 *
 * The gates look at the events that a rule decides, and not at the command, so one line covers every command that leads to an operation.
 * The rule runs first, and its own refusal stands. Then each of its events goes through these steps:
 *
 * 1. `findGatedOperation` names the operation that the event starts. An event that starts none passes unchanged.
 * 2. `versionRefusal` refuses an upgrade to a version that the profile does not allow.
 * 3. `applyRiskClass` refuses the event, lets it pass, or adds approvals or windows to its policy.
 *
 * One refused event refuses the whole command. Work that the cluster begins by itself, such as a drain's migration or a scheduled
 * snapshot, is not gated. The exception is the leader's start of a rollout, because a person has asked for that rollout.
 */
import { ApplicationCopyRequested } from "../../delivery/app-copy/events.ts";
import { UpgradeStarted } from "../../cluster/upgrade/events.ts";
import { compareVersions, versionOf } from "../../cluster/upgrade/versions.ts";
import { nothing, reject, type DecideContext, type Rejection, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import type { World } from "../../kernel/world.ts";
import { agentUpgradeKind, type AgentUpgradeOrder } from "../../maintenance/agent-upgrade/order.ts";
import { OperationApproved, OperationRequested } from "../../maintenance/operation/events.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { singleOperatorRefusal, twoPeopleFields } from "../../maintenance/operation/two-people.ts";
import { nextOpening } from "../../metal/pace/windows.ts";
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
import type { Proposal } from "../../kernel/guard.ts";

/** `event` is the event as it may be written. A gate may have changed its policy, but the digest stays that of the plan which the person saw. */
type Verdict =
  | { readonly kind: "passed"; readonly event: DomainEvent }
  | { readonly kind: "refused"; readonly rejection: Rejection };

interface RequestedUpgrade {
  readonly targetVersion: string;
  /** The operator has given `--back`. The flag permits an older version, and does not show that the target is one. */
  readonly allowsDowngrade: boolean;
}

const gatesHint = "see the classes and windows: aether site gate list";
const versionsHint = "first adopt a profile that allows it; see: aether site profile show";

/** The events whose type alone tells the operation. */
const operationByEventType = new Map<string, GatedOperation>([
  [WorkloadRestarted.type, "restart"],
  [VolumeOriginSet.type, "restoreNew"],
  [ApplicationCopyRequested.type, "restoreNew"],
  [RebootRequested.type, "reboot"],
  [UpgradeStarted.type, "upgrade"],
  [RolloutRequested.type, "rollout"],
]);

export function guardSiteProfile({ world, command, context, decision }: Proposal): Decision {
  // A tenant's people have the role `operator` too. The leader has the role `member`.
  const isPerson = context.actor.role === "operator";
  if (!isPerson && command.type !== AdvanceRollout.type) return decision;

  const events: DomainEvent[] = [];
  for (const event of decision.events) {
    const verdict = checkEvent(world, event, context);
    // The leader gets an empty decision instead of the refusal, because its controller would repeat a refused command for ever.
    if (verdict.kind === "refused") return isPerson ? verdict.rejection : nothing;
    events.push(verdict.event);
  }
  return { ...decision, events };
}

function checkEvent(world: World, event: DomainEvent, context: DecideContext): Verdict {
  const operation = findGatedOperation(world, event);
  if (operation === undefined) return pass(event);
  return versionRefusal(world, event) ?? applyRiskClass(world, operation, event, context);
}

// Step 1: which operation an event starts.

function findGatedOperation(world: World, event: DomainEvent): GatedOperation | undefined {
  if (isEvent(OperationRequested, event)) return operationOfRequest(event);
  if (isEvent(OperationApproved, event)) return disabledOperationOfApproval(world, event.id);
  if (isEvent(VolumeJobRequested, event)) return operationOfVolumeJob(world, event);
  return operationByEventType.get(event.type);
}

/** Migrations, upgrades of agents, rollouts, bond flips and replication upgrades are requested as operations of a `kind`. */
function operationOfRequest({ kind, spec }: { readonly kind: string; readonly spec: unknown }): GatedOperation | undefined {
  // A rollout's rollback is a person's answer to a fault, so no class holds it back, not even `disabled`.
  const isRollback = kind === "rollout" && (spec as RolloutSpec).direction === "back";
  if (isRollback) return undefined;
  const [operation] = gatedEntries.find(([, { kinds }]) => kinds?.includes(kind)) ?? [];
  return operation;
}

/**
 * An approval is held only to the class `disabled`. A request can wait for weeks, and a profile that was adopted meanwhile must be able
 * to keep the operation from beginning.
 */
function disabledOperationOfApproval(world: World, operationId: string): GatedOperation | undefined {
  const request = world.get(operations, operationId)?.row;
  if (request === undefined) return undefined;
  const operation = operationOfRequest(request);
  const isDisabled = operation !== undefined && riskClassOf(world, operation) === "disabled";
  return isDisabled ? operation : undefined;
}

function operationOfVolumeJob(world: World, { id: jobId, task }: typeof VolumeJobRequested.Type): GatedOperation | undefined {
  switch (task.kind) {
    case "snapshot":
      return "snapshot";
    case "clone":
      return "restoreNew";
    case "rollback":
    case "empty":
      return "restore";
    case "restore": {
      const volumeHasData = world.get(volumes, parentOf(jobId))?.row.used === true;
      return volumeHasData ? "restore" : "restoreNew";
    }
    default:
      // Backups, verifications, lists and the removal of a snapshot have no risk class.
      return undefined;
  }
}

// Step 2: the profile's versions.

/**
 * A step towards the allowed versions is allowed, even if it does not reach them. So a target below `min` is refused only with `--back`,
 * and a target above `max` is allowed if it is a downgrade.
 */
function versionRefusal(world: World, event: DomainEvent): Verdict | null {
  const upgrade = findRequestedUpgrade(event);
  if (upgrade === undefined) return null;
  const { targetVersion, allowsDowngrade } = upgrade;
  const { min, max } = profileOf(world)?.versions ?? {};

  const goesBackBelowMin = allowsDowngrade && min !== undefined && compareVersions(targetVersion, min) < 0;
  if (goesBackBelowMin)
    return refuse(
      "versions",
      `the site's profile allows no version below ${min}, such as ${versionOf(targetVersion)}`,
      versionsHint,
    );

  const isAboveMax = max !== undefined && compareVersions(targetVersion, max) > 0;
  if (!isAboveMax) return null;
  const isDowngrade = allowsDowngrade && someNodeRunsNewer(world, targetVersion);
  if (isDowngrade) return null;
  return refuse(
    "versions",
    `the site's profile allows no version above ${max}, such as ${versionOf(targetVersion)}`,
    versionsHint,
  );
}

/** An upgrade of the members, or one of agents alone. */
function findRequestedUpgrade(event: DomainEvent): RequestedUpgrade | undefined {
  if (isEvent(UpgradeStarted, event)) return { targetVersion: event.to, allowsDowngrade: event.back };
  if (isEvent(OperationRequested, event) && event.kind === agentUpgradeKind) {
    const order = event.spec as AgentUpgradeOrder;
    return { targetVersion: order.release, allowsDowngrade: order.allowOlder };
  }
  return undefined;
}

const someNodeRunsNewer = (world: World, version: string): boolean =>
  [...nodesByVersion(world).keys()].some((runningVersion) => compareVersions(runningVersion, version) > 0);

// Step 3: the operation's risk class.

/**
 * The class is the one that the profile gives the operation, or else the operation's default in risk-classes.ts.
 *
 * | class        | a tenant's person        | the site's operator, or the leader |
 * |--------------|--------------------------|------------------------------------|
 * | self-service | passes                   | passes                             |
 * | window       | passes in an open window | passes at any time                 |
 * | operator     | refused                  | passes                             |
 * | two-people   | refused                  | needs the approval of two people   |
 * | disabled     | refused                  | refused                            |
 */
function applyRiskClass(world: World, operation: GatedOperation, event: DomainEvent, context: DecideContext): Verdict {
  const riskClass = riskClassOf(world, operation);
  const { title } = gatedOperations[operation];
  if (riskClass === "disabled")
    return refuse("disabled", `the site's profile ${profileOf(world)?.name} forbids ${title}`, gatesHint);

  const isTenant = tenantOf(context.actor) !== undefined;
  if (!isTenant) return riskClass === "two-people" ? requireTwoPeople(world, operation, event) : pass(event);

  if (riskClass === "operator" || riskClass === "two-people")
    return refuse(riskClass, `only the site's operators may start ${title}`, `ask an operator; ${gatesHint}`);
  return riskClass === "window" ? requireOpenWindow(world, title, event, context.at) : pass(event);
}

function requireTwoPeople(world: World, operation: GatedOperation, event: DomainEvent): Verdict {
  // An operation that nobody could approve would hold its nodes until it is cancelled.
  const lacksSecondPerson = singleOperatorRefusal(world, operation) !== null;
  if (lacksSecondPerson) {
    const { title } = gatedOperations[operation];
    return refuse("two-people", `${title} needs two people, and the site has one operator`, "first: aether operator add NAME");
  }
  // Only an operation has a policy. A person's request for a rollout passes as it is, and the operation that the leader starts for it waits.
  if (!isEvent(OperationRequested, event)) return pass(event);
  return pass({ ...event, ...twoPeopleFields(world, event.policy) });
}

function requireOpenWindow(world: World, title: string, event: DomainEvent, now: number): Verdict {
  const windows = profileOf(world)?.operations.windows ?? [];
  const rule = `a tenant's people may start ${title} only in a window`;
  if (windows.length === 0) return refuse("window", `${rule}, and the site has none`, "ask an operator");

  const opensAt = nextOpening(windows, now);
  if (opensAt > now) return refuse("window", `${rule}; the next opens in ${spanText(opensAt - now)}`, gatesHint);

  if (!isEvent(OperationRequested, event)) return pass(event);
  // The operation gets the windows, so that a migration which has waited for its turn does not begin after its window has closed.
  return pass({ ...event, policy: { ...event.policy, windows } });
}

const pass = (event: DomainEvent): Verdict => ({ kind: "passed", event });

const refuse = (gate: string, why: string, hint: string): Verdict => ({
  kind: "refused",
  rejection: { ...reject("forbidden", `gate ${gate}: ${why}`, hint), gate },
});

const isEvent = <E>(definition: { readonly type: string; readonly Type: E }, event: unknown): event is E =>
  (event as DomainEvent).type === definition.type;
