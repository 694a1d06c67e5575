/** The steps that need nobody, phase by phase. Where there is none, the same rule says what the machine waits for. */
import { nodeClasses } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { assign, type Assigned } from "./assignment.ts";
import type { Draft } from "./draft.ts";
import * as events from "./events.ts";
import { clashHold, duplicateHold } from "./identity.ts";
import {
  agentOf,
  dataLeft,
  dismissAgent,
  disruptMember,
  drainNode,
  isHeard,
  isNodeDrained,
  isOnDuty,
  nodeOf,
  undrainNode,
  workLeft,
} from "./its-node.ts";
import { attemptsMax, badAttemptsMax, machineTimes, slotsMax, slotsSetting } from "./limits.ts";
import { consentFor, consentWait, covers, installPlan, wipePlan, wipesOnLeaving } from "./plans.ts";
import { deadlineOf, isBootRevoked, machines, tokenExpiry } from "./state.ts";
import type { Phase } from "./transitions.ts";
import { command, isWait, type Verb, type Wait } from "./waits.ts";

/** It adds the events of one step, or says what is missing. With neither, the machine is at rest. */
type Rule = (d: Draft) => Wait | void;

const stepsMax = 12;

/** Takes all steps that can be taken. */
export function advance(d: Draft): Wait | null {
  for (let steps = 0; steps < stepsMax; steps++) {
    const before = d.events.length;
    if (d.now >= (tokenExpiry(d.row) ?? Infinity)) d.add(events.InstallTokenExpired.of(d.id, {}));
    if (isBootRevoked(d.world, d.row)) d.add(events.InstallerDismissed.of(d.id, {}));
    const wait = rules[d.row.phase](d);
    if (d.events.length === before) return wait ?? null;
  }
  throw new Error(`machine ${d.id} does not come to rest: ${d.events.map(({ type }) => type).join(", ")}`);
}

/** A node that has run stays, drained, until an operator decides. */
export function fail(d: Draft, reason: events.FailureReason, evidence: string): void {
  if (agentOf(d)?.report === null && !d.row.serves) dismissAgent(d, "its installation failed");
  else drainNode(d, `machine ${d.id} failed`);
  d.add(events.MachineFailed.of(d.id, { reason, evidence }));
}

/** Ends a request whose machine has its system still. */
export function returnToService(d: Draft, why: string): void {
  if (!d.row.serves) return fail(d, "cancelled", why);
  const staysDrained = d.row.request?.wasDrained === true;
  if (d.row.phase === "reprovisioning") d.add(events.MachineFailed.of(d.id, { reason: "cancelled", evidence: why }));
  if (!staysDrained) undrainNode(d);
  d.add(events.MachineActivated.of(d.id, {}));
}

export function orderReboot(d: Draft): void {
  if (d.row.reboot === null) d.add(events.MachineRebootOrdered.of(d.id, { boot: agentOf(d)?.report?.stamp.boot ?? null }));
}

/** The verb of the request, for hints. */
const verbOf = ({ row }: Draft): Verb => row.request?.purpose ?? "reinstall";
const isOverdue = (d: Draft): boolean => d.now >= (deadlineOf(d.row) ?? Infinity);
const minutes = (ms: number): string => `${ms / 60_000} minutes`;

function imageWait(d: Draft): Wait {
  const fault = d.row.reboot === null ? null : (d.row.report?.fault ?? null);
  return {
    for: `it to boot the image${fault === null ? "" : ` (its agent cannot do that: ${fault})`}`,
    next: `aether machine power ${d.id} boot --boot-source usb`,
  };
}

const factsWait = (d: Draft): Wait | null =>
  d.row.boot?.inspected === false
    ? { for: "the installer's facts; if it does not run, boot the image", next: command(d, "history") }
    : null;

const rules: Readonly<Record<Phase, Rule>> = {
  discovered: (d) => {
    if (d.row.boot?.inspected === true) return d.add(events.MachineInspected.of(d.id, {}));
    if (isOverdue(d)) return fail(d, "inspection-timeout", `no facts came within ${minutes(machineTimes.inspectMs)}`);
    return clashHold(d) ?? factsWait(d) ?? imageWait(d);
  },
  inspected: (d) => {
    const assigned = clashHold(d) ?? factsWait(d) ?? duplicateHold(d) ?? assign(d);
    if (isWait(assigned)) return assigned;
    return d.add(
      events.MachineCommissioned.of(d.id, { assignment: assigned.assignment, inventory: d.row.inventory?.digest ?? "" }),
    );
  },
  commissioned: (d) => {
    const assigned = stillAssigned(d);
    if (typeof assigned === "string") return d.add(events.MachineUnassigned.of(d.id, { reason: assigned }));
    const consent = clashHold(d) ?? consentFor(d, assigned);
    if (isWait(consent)) return consent;
    const plan = installPlan(d, assigned);
    if (isWait(plan)) return plan;
    if (consent !== d.row.consent) d.add(events.WipeConsented.of(d.id, consent));
    return d.add(events.MachinePlanned.of(d.id, { plan, assignment: assigned.assignment }));
  },
  "install-pending": (d) => {
    const withdrawn = whyWithdrawn(d);
    return withdrawn === null ? attemptStep(d) : d.add(events.MachinePlanWithdrawn.of(d.id, withdrawn));
  },
  installing: (d) =>
    isOverdue(d)
      ? fail(d, "installer-silent", `no receipt came in time; the last step was ${d.row.attempt?.step}`)
      : attemptStep(d),
  installed: (d) => {
    const { report, system } = d.row;
    if (report !== null && (report.plan !== system?.plan || report.system !== system.digest))
      return fail(d, "system-mismatch", `its agent runs ${JSON.stringify(report.system)} of plan ${JSON.stringify(report.plan)}`);
    if (report !== null && isHeard(d)) return d.add(events.MachineActivated.of(d.id, {}));
    if (d.row.request !== null) {
      if (d.row.boot !== null) return enterRescue(d);
      if (!isOverdue(d)) return imageWait(d);
    }
    if (isOverdue(d)) return fail(d, "agent-timeout", `its agent did not report within ${minutes(machineTimes.firstBootMs)}`);
    return { for: "it to boot from its disk, and its agent to report", next: command(d, "rescue") };
  },
  active: (d) => {
    if (isNodeDrained(d)) return d.add(events.MachineDrainStarted.of(d.id, {}));
    if (agentOf(d)?.revoked !== false)
      return { for: `an operator: node ${nodeOf(d)} has left or was revoked`, next: command(d, "reinstall") };
    if (d.row.boot !== null && !isHeard(d))
      return { for: "it to boot from its disk: it has booted the image", next: command(d, "reinstall") };
    if (d.row.hardwareChanged) return { for: "an operator: its hardware has changed", next: command(d, "approve") };
  },
  draining: (d) => {
    const { request } = d.row;
    if (isOnDuty(d)) return d.add(events.MachineActivated.of(d.id, {}));
    if (request === null)
      return isNodeDrained(d)
        ? { for: "the end of its maintenance", next: `aether node undrain ${nodeOf(d)}` }
        : returnToService(d, "");
    if (request.purpose === "rescue") return enterRescue(d);
    const blocked = request.force ? null : (workLeft(d, verbOf(d)) ?? dataLeft(d, verbOf(d)));
    if (blocked !== null) return blocked;
    if (request.purpose !== "retire-unwiped") return d.add(events.MachineReprovisioningStarted.of(d.id, {}));
    dismissAgent(d, `machine ${d.id} was retired`);
    return d.add(events.MachineRetired.of(d.id, { reason: request.reason, plan: null }));
  },
  reprovisioning: (d) => {
    if (isOverdue(d)) return fail(d, "installer-silent", "no installer made progress in time");
    if (d.row.plan !== null) return attemptStep(d);
    if (isOnDuty(d)) return returnToService(d, `node ${nodeOf(d)} was undrained`);
    if (d.row.reboot === null && agentOf(d) !== undefined) return orderReboot(d);
    return clashHold(d) ?? silenceWait(d) ?? factsWait(d) ?? planAnew(d);
  },
  rescue: (d) => {
    if (!d.row.rescueEnded) return { for: "the end of the rescue", next: `aether machine rescue ${d.id} --end` };
    if (!d.row.serves) return fail(d, "operator", "the rescue has ended, and it has no system that has served");
    if (isHeard(d)) return returnToService(d, "");
    return { for: "it to boot from its disk, and its agent to report", next: command(d, "reinstall") };
  },
  failed: (d) => {
    const { failure, request, boot, since, serves } = d.row;
    if (request !== null) return enterRescue(d);
    if (failure?.from === "discovered" && boot !== null && boot.at > since) return d.add(events.MachineRediscovered.of(d.id, {}));
    // A wipe that has failed is tried again from a rescue.
    const again = failure?.from === "reprovisioning" && !serves ? "rescue" : "install";
    const verb = serves && isHeard(d) ? "approve" : d.row.assignment === null ? "inspect" : again;
    return { for: `an operator: ${failure?.evidence}`, next: command(d, verb) };
  },
  retired: () => undefined,
};

/** While the node's agent is heard, an installer with its identity is another box. */
function silenceWait(d: Draft): Wait | null {
  if (d.row.boot === null) return imageWait(d);
  return isHeard(d)
    ? {
        for: `node ${nodeOf(d)} to fall silent: an installer has its identity, but its agent is still heard`,
        next: command(d, "history"),
      }
    : null;
}

function enterRescue(d: Draft): Wait | void {
  if (silenceWait(d) === null) return d.add(events.MachineRescueEntered.of(d.id, {}));
  const blocked = d.row.request?.force === true ? null : workLeft(d, "rescue");
  if (blocked !== null) return blocked;
  if (d.row.reboot !== null || agentOf(d) === undefined) return silenceWait(d) ?? undefined;
  return disruptMember(d) ?? orderReboot(d);
}

/**
 * The point of no return: the old agent is dismissed in the entry that makes the plan.
 * Invariant: the consent covers every disk that the plan wipes, and without `force` the node holds no data of volumes.
 */
function planAnew(d: Draft): Wait | void {
  const { request, consent } = d.row;
  const blocked = request?.force === true ? null : dataLeft(d, verbOf(d));
  if (blocked !== null) return blocked;
  if (request?.purpose !== "reinstall") {
    const wipes = wipesOnLeaving(d);
    if (isWait(wipes)) return wipes;
    if (!covers(d, consent, wipes)) return consentWait(d, wipes, verbOf(d));
    dismissAgent(d, `machine ${d.id} is wiped`);
    return d.add(events.WipePlanned.of(d.id, { plan: wipePlan(d, wipes) }));
  }
  const assigned = assign(d);
  if (isWait(assigned)) return assigned;
  if (!covers(d, consent, assigned.disks.wipes)) return consentWait(d, assigned.disks.wipes, "reinstall");
  const plan = installPlan(d, assigned);
  if (isWait(plan)) return plan;
  dismissAgent(d, `machine ${d.id} is reinstalled`);
  return d.add(events.MachinePlanned.of(d.id, { plan, assignment: assigned.assignment }));
}

/** Or why it goes back to the rules. */
function stillAssigned(d: Draft): Assigned | string {
  const { row, world } = d;
  const accepts = world.get(nodeClasses, row.assignment?.class ?? "")?.row.onHardwareChange === "accept";
  if (row.assignedFor !== row.inventory?.digest && !accepts) return "its hardware has changed";
  const assigned = duplicateHold(d) ?? assign(d);
  if (isWait(assigned)) return `it has to wait for ${assigned.for}`;
  return isSameJson(assigned.assignment, row.assignment) ? assigned : "it is assigned differently now";
}

function whyWithdrawn(d: Draft): Omit<typeof events.MachinePlanWithdrawn.Type, "type" | "v" | "id"> | null {
  const { plan, consent } = d.row;
  if (isOverdue(d)) return { reason: "no installer began it within a day", next: "ask" };
  const assigned = stillAssigned(d);
  if (typeof assigned === "string") return { reason: assigned, next: "review" };
  const isRevoked =
    consent?.rule !== null && (assigned.consent === null || (consent?.coversData === true && !assigned.consent.coversData));
  if (isRevoked || !covers(d, consent, assigned.disks.wipes))
    return { reason: "the consent no longer covers it", next: "review" };
  const again = installPlan(d, assigned, plan?.nonce);
  return isWait(again) || again.digest !== plan?.digest
    ? { reason: "its profile or its hardware has changed", next: "replan" }
    : null;
}

/** For a machine that has a plan. */
function attemptStep(d: Draft): Wait | void {
  const { plan, boot, grant, attempt, inventory, badAttempts, clash, consent } = d.row;
  if (plan?.cluster !== d.cluster)
    return fail(d, "cluster-recovered", "the cluster was recovered, and may have lost the end of this plan");
  if (badAttempts >= badAttemptsMax) return fail(d, "bad-attempts", `${badAttempts} attempts had a wrong or used install token`);
  if (plan.inventory !== inventory?.digest) return fail(d, "hardware-changed", "its hardware is not that of the plan any more");
  // A next attempt takes what is on the disks for the work of the last one.
  if (clash !== null && attempt !== null && consent?.coversData !== true)
    return fail(d, "duplicate", "two boxes have its identity, and the one that stays may hold data that no consent covers");
  if (grant === null && attempt !== null && attempt.number >= attemptsMax)
    return fail(
      d,
      "attempts-exhausted",
      `${attempt.number} attempts failed, the last at ${attempt.step}: ${attempt.error ?? "the machine restarted"}`,
    );
  const history = command(d, "history");
  const held = clashHold(d) ?? factsWait(d);
  if (held !== null) return held;
  if (grant?.used === true)
    return { for: `the installer, at step ${attempt?.step} of attempt ${attempt?.number}`, next: history };
  if (boot === null) return imageWait(d);
  if (grant === null && d.world.countBy(machines, "slot", "taken") >= slotsMax(d.world))
    return { for: `one of the ${slotsMax(d.world)} slots for installations`, next: `aether setting set ${slotsSetting} NUMBER` };
  if (attempt === null) return { for: "the installer to begin; if it does not run, boot the image", next: history };
  const why = attempt.error === null ? "" : `, after ${attempt.step} failed: ${attempt.error}`;
  return { for: `attempt ${attempt.number + 1}${why}; if the installer does not run, boot the image`, next: history };
}
