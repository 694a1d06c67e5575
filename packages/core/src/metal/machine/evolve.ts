/** How events change a machine's row. state.ts explains its fields. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Kept, MachineEvent } from "./events.ts";
import type { MachineRow } from "./state.ts";
import { transitionOf, type machineTransitions } from "./transitions.ts";

type Change = Partial<MachineRow>;
type PhaseEvent = Extract<MachineEvent, { readonly type: keyof typeof machineTransitions }>;
type AttemptEvent = Extract<
  MachineEvent,
  { readonly type: `Install${"Token" | "Step" | "Attempt"}${string}` | "WipePlanned" | "WipeBegun" | "MachineAgentCertified" }
>;

const replacedKept = 4;
// Groups of fields that are reset together.
const noPlan = { plan: null, grant: null, attempt: null, badAttempts: 0 } as const;
const noIntent = { approval: null, consent: null, request: null, reboot: null, rescueEnded: false } as const;
const noInstaller = { boot: null, replaced: [], clash: null } as const;
const noSystem = { serves: false, agentKey: null, system: null, report: null } as const;
const noNode = { ...noSystem, choice: null, assignment: null, assignedFor: null, systemDisk: null } as const;

/** Throws on an event that the transition table does not allow: decide must not have made it. */
export function evolveMachine(
  before: MachineRow | undefined,
  event: MachineEvent,
  context: EventContext,
): MachineRow | undefined {
  if (event.type === "MachineRestored") return restoredRow(event, context);
  const transition = transitionOf(event.type);
  // An event without a transition leaves the phase alone, and only needs the machine to exist.
  const isLegal = transition === undefined ? before !== undefined : transition.from.includes(before?.phase ?? null);
  if (!isLegal) throw new Error(`${event.type} is not legal for machine ${event.id}, which is ${before?.phase ?? "unknown"}`);
  const row = before ?? blank(context);
  if (event.type === "MachineClaimSet") return event.claim === null ? unclaimed(row) : { ...row, claim: event.claim };
  if (transition === undefined)
    return withValidClaim({ ...row, ...changeWithinPhase(row, event as Exclude<typeof event, PhaseEvent>, context) });
  if (transition.to === null) return undefined;
  const since = transition.to === row.phase ? row.since : context.at;
  return withValidClaim({ ...row, phase: transition.to, since, ...changeOfPhase(row, event as PhaseEvent, context) });
}

/** A claim ends with the machine's assignment, or with the permission to install it. So its next user never gets the last one's data. */
function withValidClaim(row: MachineRow): MachineRow {
  const isOver = row.assignment === null || (row.phase === "commissioned" && (row.approval ?? row.consent) === null);
  return row.claim !== undefined && isOver ? unclaimed(row) : row;
}

const unclaimed = ({ claim: _claim, ...row }: MachineRow): MachineRow => row;

function changeOfPhase(row: MachineRow, event: PhaseEvent, { at }: EventContext): Change {
  switch (event.type) {
    case "MachineDiscovered":
      return { identity: event.identity, token: event.token, automaticIn: event.cluster };
    case "MachineAdopted":
      return { assignment: event.assignment, agentKey: event.agentKey, disks: "system", serves: true, distinct: true };
    case "MachineCommissioned":
      return { assignment: event.assignment, assignedFor: event.inventory };
    case "MachineUnassigned":
      return { assignment: null, assignedFor: null, approval: null, consent: null };
    case "MachinePlanned": {
      const { plan, assignment } = event;
      const planned = { plan, assignment, assignedFor: plan.inventory, consent: row.consent, failure: null };
      return { ...noPlan, ...noIntent, ...noSystem, ...planned };
    }
    case "MachinePlanWithdrawn": {
      const consent = event.next === "replan" && row.consent?.rule === null ? row.consent : null;
      return { ...noPlan, consent, automaticIn: event.next === "ask" ? null : row.automaticIn };
    }
    case "MachineInstallBegun":
      return begun(row, event.attempt, at);
    case "MachineInstalled":
      return {
        ...noPlan,
        consent: null,
        finished: event.system.plan,
        disks: "system",
        system: event.system,
        systemDisk: event.disk,
      };
    case "MachineActivated":
      return { ...noIntent, serves: true, distinct: true, failure: null };
    case "MachineReprovisioningStarted":
      return { ...noInstaller, rescueEnded: false };
    case "MachineReleased":
      return { ...noPlan, ...noIntent, ...noNode, finished: event.plan, disks: "clean", boot: uninspected(row) };
    case "MachineRescueEntered":
      return { reboot: null, rescueEnded: false };
    case "MachineFailed":
      return { ...noPlan, ...noIntent, failure: { from: row.phase, reason: event.reason, evidence: event.evidence } };
    case "MachineRediscovered":
      return { ...noIntent, ...noSystem, assignment: null, assignedFor: null, failure: null, boot: uninspected(row) };
    case "MachineRetired":
      return {
        ...noPlan,
        ...noIntent,
        ...noNode,
        failure: null,
        // Without a wipe (`plan` is null) the old system may still run at its address.
        keptAddress: event.plan === null && row.disks !== "clean" ? (row.assignment?.address ?? null) : null,
        finished: event.plan,
        disks: event.plan === null ? row.disks : "clean",
      };
    case "MachineInspected":
    case "MachineDrainStarted":
    case "MachineForgotten":
      return {};
    default:
      throw foreignEvent("machine", event);
  }
}

function changeWithinPhase(
  row: MachineRow,
  event: Exclude<MachineEvent, PhaseEvent | { readonly type: "MachineRestored" | "MachineClaimSet" }>,
  { index, at, actor }: EventContext,
): Change {
  const by = `${actor.role}:${actor.name}`;
  switch (event.type) {
    case "InstallerBooted": {
      const replaced = row.boot === null ? row.replaced : [...row.replaced, row.boot.key].slice(-replacedKept);
      const boot = { key: event.key, id: event.boot, token: event.token, address: event.address, at, inspected: false };
      return { boot, replaced, grant: null, token: row.serves ? row.token : event.token };
    }
    case "InstallersClashed":
      return { clash: event.address, grant: null };
    case "InstallerDismissed":
      return { ...noInstaller, grant: null };
    case "MachineFactsRecorded": {
      const { version, digest, identity } = event;
      const boot = event.source === "installer" && row.boot !== null ? { ...row.boot, inspected: true } : row.boot;
      // A `path:` id names a drive bay, and not the disk in it. So a change of hardware voids a consent that lists one.
      const mayBeSwapped = digest !== row.inventory?.digest && row.consent?.disks.some((id) => id.startsWith("path:")) === true;
      return {
        inventory: { version, digest },
        consent: mayBeSwapped ? null : row.consent,
        identity,
        boot,
        inspecting: row.inspecting && event.source !== "installer",
        hardwareChanged: row.serves && (row.hardwareChanged || event.flagged),
      };
    }
    case "MachineInspectionRequested":
      return { inspection: row.inspection + 1, inspecting: true, boot: uninspected(row) };
    case "MachineApproved": {
      const approval = row.serves || row.plan !== null ? null : { by, cluster: event.cluster };
      return {
        approval,
        distinct: row.distinct || event.distinct,
        hardwareChanged: false,
        ...(row.clash !== null && noInstaller),
      };
    }
    case "MachineClassChosen":
      return { choice: { class: event.class, pool: event.pool, labels: event.labels, node: event.node } };
    case "MachineRequestMade": {
      const { purpose, reason, force, wasDrained } = event;
      return { ...noIntent, ...noInstaller, inspecting: false, request: { purpose, by, at, reason, force, wasDrained } };
    }
    case "MachineRequestCancelled":
      return noIntent;
    case "MachineRebootOrdered":
      return { reboot: { id: index, boot: event.boot } };
    case "MachineRescueEnded":
      return { rescueEnded: true };
    case "WipeConsented":
      return {
        consent: { by: event.by, rule: event.rule, disks: event.disks, coversData: event.coversData, cluster: event.cluster },
      };
    case "MachineSystemReported": {
      const { stamp, plan, system, fault } = event;
      return {
        report: { stamp, plan, system, fault },
        inspecting: false,
        // The agent reports from a new boot, so no installer runs on this host any more.
        ...(stamp.boot !== row.report?.stamp.boot && noInstaller),
      };
    }
    default:
      return changeOfAttempt(row, event, at);
  }
}

function changeOfAttempt(row: MachineRow, event: AttemptEvent, at: number): Change {
  switch (event.type) {
    case "WipePlanned":
      return { ...noPlan, ...noSystem, reboot: null, plan: event.plan };
    case "WipeBegun":
      return begun(row, event.attempt, at);
    case "InstallTokenIssued":
      return { grant: { nonce: event.nonce, hash: event.hash, at, used: false } };
    case "InstallTokenExpired":
      return { grant: null };
    case "InstallTokenRefused":
      return { badAttempts: row.badAttempts + 1 };
    case "InstallStepStarted":
      return {
        attempt: row.attempt && {
          ...row.attempt,
          step: event.step,
          steps: row.attempt.steps + Number(event.step !== row.attempt.step),
          at,
        },
      };
    case "InstallAttemptFailed":
      return { grant: null, attempt: row.attempt && { ...row.attempt, step: event.step, error: event.error, at } };
    case "MachineAgentCertified":
      return { agentKey: event.key, attempt: row.attempt && { ...row.attempt, certified: true } };
    default:
      throw foreignEvent("machine", event);
  }
}

const uninspected = ({ boot }: MachineRow) => boot && { ...boot, inspected: false };

const begun = ({ grant }: MachineRow, number: number, at: number): Change => ({
  grant: grant && { ...grant, used: true },
  attempt: { number, step: "begin", steps: 0, at, certified: false, error: null },
  badAttempts: 0,
  disks: "dirty",
  automaticIn: null,
});

/** A machine that was not serving at the backup may have been installed since, so no rule may consent to wipe it. */
function restoredRow(
  { identity, retired, keptAddress = null, serving }: Kept,
  context: Pick<EventContext, "index" | "at">,
): MachineRow {
  const row = { ...blank(context), identity };
  if (retired) return { ...row, phase: "retired", keptAddress };
  return serving === null ? row : { ...row, ...serving, phase: "active", disks: "system", serves: true, distinct: true };
}

const blank = ({ index, at }: Pick<EventContext, "index" | "at">): MachineRow => ({
  phase: "discovered",
  since: at,
  first: index,
  identity: { uuid: null, serial: null, macs: [] },
  token: null,
  automaticIn: null,
  ...noInstaller,
  distinct: false,
  inventory: null,
  inspection: 0,
  inspecting: false,
  hardwareChanged: false,
  ...noNode,
  ...noIntent,
  ...noPlan,
  keptAddress: null,
  finished: null,
  disks: "clean",
  failure: null,
});
