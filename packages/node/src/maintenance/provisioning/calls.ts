/** Makes one call to the cloud or to a new machine. Its outcome is receipts for the log, an observation, or a retry. No call decides anything. */
import type { Area } from "@aether/core/internal/cluster/cloud-instance-condition/events";
import type { Call, Observation } from "@aether/core/internal/maintenance/provisioning/plan";
import { hasOtherPlace, placesOf, type Places } from "@aether/core/internal/maintenance/provisioning/zone-and-size";
import { RecordGone, RecordInstance, RefuseInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { cloudInstances, deletedByLeader } from "@aether/core/internal/cluster/cloud-instance/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { Command } from "@aether/core/internal/kernel/command";
import { describeMachine } from "@aether/cloud/internal/contract/machine";
import type { CloudError, CloudProvider, Instance, InstanceId } from "@aether/cloud/internal/contract/provider";
import { ask, type Asked } from "../../cluster/provider/ask.ts";
import type { Joins } from "../../cluster/enrollment/joins.ts";
import { EnrollmentFailed, type EnrollOptions } from "../../cluster/enrollment/provisioner.ts";

/** A condition is a trouble with the cloud that is shown to operators until it is resolved. */
export interface ConditionText {
  readonly area: Area;
  readonly tag: string;
  readonly code: string;
  readonly requestId: string;
  readonly message: string;
}

export interface Outcome {
  /** The commands that record what has happened. They are submitted in this order. */
  readonly receipts: readonly Command[];
  /** What the cloud has shown of the machine. The leader keeps it in memory for its next plan. */
  readonly observation: Pick<Observation, "instance" | "state" | "address" | "isAwake" | "isWitnessed"> | null;
  /** The call did not succeed, and is retried after a back-off. */
  readonly again: boolean;
  /** What an operator has to know; null when that is nothing. */
  readonly condition: ConditionText | null;
}

export interface CallParts {
  readonly compute: Pick<CloudProvider["compute"], "ensure" | "get" | "power" | "delete">;
  readonly joins: Pick<Joins, "joinFileOf" | "specOf" | "identityOf">;
  readonly enrol: (request: EnrollOptions) => Promise<"enrolled" | "already">;
  /** The members that the new node contacts first. */
  readonly seeds: (node: string) => Parameters<Joins["identityOf"]>[0]["seeds"];
  /** Whether another zone or size is left to try: one that the cloud has not refused since it last had room for a machine. */
  readonly hasOtherPlace: (call: { readonly node: string; readonly zone: string; readonly size: string }) => boolean;
  /** Whether a member's daemon shows its certificate there, valid or not. */
  readonly isAwake: (address: string) => Promise<boolean>;
  /** The id of another machine, which surely exists; null if there is none. */
  readonly witnessFor?: (node: string) => string | null;
  /** The machine as a list has just shown it. Without one, it is looked up by itself. */
  readonly findListed?: (call: CallById, signal: AbortSignal) => Promise<Asked<Instance> | undefined>;
  /** Where to dial for an address that the provider shows. */
  readonly dialAt: (address: string) => string;
}

export const placesBeside =
  (world: World, places: Places): CallParts["hasOtherPlace"] =>
  (call) =>
    hasOtherPlace(placesOf(world, places, call.node), world.get(cloudInstances, call.node)?.row, call);

/** A call about a machine whose id at the cloud is known. */
type CallById = Exclude<Call, { readonly call: "ensure" }>;

/** The time limit of one enrollment attempt. Between two attempts the leader checks that the machine is still there. */
const enrollTryMs = 60_000;
const textMax = { code: 256, requestId: 256, message: 1_024, how: 512 };

/** Rejects with the signal's reason when that is aborted. */
export async function makeCall(p: CallParts, call: Call, signal: AbortSignal): Promise<Outcome> {
  const outcome = await dispatch(p, call, signal);
  const { observation } = outcome;
  const witness = p.witnessFor?.(call.node) ?? null;
  if (observation?.state !== "absent" || witness === null) return outcome;
  // Credentials of another project also find nothing, so they must find the witness before the absence counts.
  const asked = await ask(p.compute.get(witness as InstanceId), signal);
  if (asked.ok) return { ...outcome, observation: { ...observation, isWitnessed: true } };
  if (asked.error._tag !== "NotFound") return later(toCondition(asked.error));
  const message = `the leader's credentials find neither ${call.node} nor a running member, so they may be of another project`;
  return later({ area: "credentials", tag: "Project", code: call.node, requestId: "", message });
}

async function dispatch(p: CallParts, call: Call, signal: AbortSignal): Promise<Outcome> {
  switch (call.call) {
    case "ensure":
      return ensure(p, call, signal);
    case "look":
      return observeInstance(p, call, signal);
    case "enrol":
      return enrollNode(p, call, signal);
    case "delete":
      return remove(p, call, signal);
  }
}

const remove = async (p: CallParts, call: CallById, signal: AbortSignal): Promise<Outcome> =>
  outcomeOf(await ask(p.compute.delete(idOf(call)), signal), call, (end) =>
    end === "deleted"
      ? withReceipts(RecordGone.of(call.node, { attempt: call.attempt, how: deletedByLeader }))
      : sawNothing(call),
  );

const idOf = ({ instance }: CallById): InstanceId => instance as InstanceId;
export const nothing: Outcome = { receipts: [], observation: null, again: false, condition: null };
export const withReceipts = (...receipts: readonly Command[]): Outcome => ({ ...nothing, receipts });
/** The outcome of a call that must be repeated. */
export const later = (condition: ConditionText | null): Outcome => ({ ...nothing, again: true, condition });
const saw = ({ id, state, address }: Instance): Outcome => ({ ...nothing, observation: { instance: id, state, address } });
const sawNothing = ({ instance }: CallById): Outcome => ({ ...nothing, observation: { instance, state: "absent", address: "" } });

/**
 * With `dial`, the node's daemon is tried too. A node that is lost to the leader may live all the same: its certificate has ended, or the
 * network between the two is cut. Its machine then stays.
 */
async function observeInstance(p: CallParts, call: Extract<Call, { call: "look" }>, signal: AbortSignal): Promise<Outcome> {
  const listed = call.dial === true ? undefined : await p.findListed?.(call, signal);
  if (listed !== undefined) return listed.ok ? saw(listed.value) : later(toCondition(listed.error));
  const asked = await ask(p.compute.get(idOf(call)), signal);
  if (!asked.ok || call.dial !== true || asked.value.state !== "running" || asked.value.address === "")
    return outcomeOf(asked, call, saw);
  const { id: instance, state, address } = asked.value;
  if (!(await p.isAwake(p.dialAt(address)))) return saw(asked.value);
  const message = `node ${call.node} answers at ${address} and is not heard by the leader: its machine stays; its log tells why`;
  const condition = { area: "instances", tag: "Unheard", code: call.node, requestId: "", message } as const;
  return { ...later(condition), observation: { instance, state, address, isAwake: true } };
}

/**
 * The outcome of a cloud's answer. A "not found" that may come from a lagging read (`eventual`) is no observation, so the call is repeated.
 */
function outcomeOf<A>(asked: Asked<A>, call: CallById, onSuccess: (value: A) => Outcome): Outcome {
  if (asked.ok) return onSuccess(asked.value);
  const { error } = asked;
  if (error._tag === "NotFound") return error.eventual ? later(null) : sawNothing(call);
  return later(toCondition(error));
}

/** Creates the machine of this attempt, or finds the one that an earlier try has created. */
async function ensure(p: CallParts, call: Extract<Call, { call: "ensure" }>, signal: AbortSignal): Promise<Outcome> {
  const asked = await ask(p.compute.ensure(p.joins.specOf(call)), signal);
  if (asked.ok) {
    const machine = asked.value.instance;
    const accepted = RecordInstance.of(call.node, { attempt: call.attempt, step: "accepted", instance: machine.id });
    // The zone is known before the node joins, so that no work is placed without it.
    return { ...saw(machine), receipts: [accepted, ...describeMachine(call.node, machine)] };
  }
  const { error } = asked;
  switch (classifyRefusal(error)) {
    case "refused":
      // A quota often covers only one zone or one family of sizes, and clouds have no common way to say which. So another place is tried.
      return withReceipts(
        RefuseInstance.of(call.node, {
          attempt: call.attempt,
          ...words(error),
          ...(error._tag === "Quota" && p.hasOtherPlace(call) ? { elsewhere: true } : {}),
        }),
      );
    case "used up":
      return withReceipts(RecordGone.of(call.node, { attempt: call.attempt, how: error.message.slice(0, textMax.how) }));
    case "open":
      return later(toCondition(error));
  }
}

/**
 * "refused": the cloud has certainly created no machine. "used up": this attempt's machine has ended, or a later attempt's exists. "open":
 * unknown, so the call is repeated. An Auth error is open: it may come from the lookup before the create, and so says nothing about an
 * earlier try.
 */
function classifyRefusal(error: CloudError): "refused" | "used up" | "open" {
  switch (error._tag) {
    case "Capacity":
    case "Quota":
    case "Invalid":
    case "Unsupported":
    case "NotFound":
      return "refused";
    case "Conflict":
      if (error.kind === "busy") return "open";
      return error.kind === "stale" ? "used up" : "refused";
    default:
      return "open";
  }
}

async function enrollNode(p: CallParts, call: Extract<Call, { call: "enrol" }>, signal: AbortSignal): Promise<Outcome> {
  const { node, member, address, instance } = call;
  const identity = p.joins.identityOf({ node, member, advertise: address, seeds: p.seeds(node) });
  try {
    await p.enrol({ address: p.dialAt(address), joinFile: p.joins.joinFileOf(call), identity, withinMs: enrollTryMs, signal });
    return withReceipts(RecordInstance.of(call.node, { attempt: call.attempt, step: "enrolled", instance }));
  } catch (error) {
    if (!(error instanceof EnrollmentFailed)) throw error;
    if (error.fault === "unreachable") return later(null);
    const message = `node ${node}: ${error.message}`.slice(0, textMax.message);
    return later({ area: "instances", tag: "Enrolment", code: error.fault, requestId: "", message });
  }
}

/** The condition to show to operators. Null for a transient error. */
export function toCondition(error: CloudError, area: Area = "instances"): ConditionText | null {
  if (error._tag === "Throttled" || error._tag === "Transient" || error._tag === "Deadline") return null;
  if (error._tag === "Conflict" && error.kind === "busy") return null;
  return { area: error._tag === "Auth" ? "credentials" : area, ...words(error) };
}

/** The error's fields, cut to the lengths that commands allow. The provider has already masked what is confidential. */
const words = ({ _tag: tag, code, requestId, op, message }: CloudError) => ({
  tag,
  code: (code ?? "").slice(0, textMax.code),
  requestId: (requestId ?? "").slice(0, textMax.requestId),
  message: `${op}: ${message}`.slice(0, textMax.message),
});
