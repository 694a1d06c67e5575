/**
 * Decides the commands about a node's machine in a cloud. A node has at most one machine, and each step is recorded once.
 *
 * The row describes the newest attempt to make a machine. Its states (transitions.ts has the table):
 *
 *     wanted → accepted → running → enrolled     the cloud has named the machine, it runs, it has its certificate
 *     wanted → refused                           the cloud has made none
 *     accepted, running, enrolled → stopping → stopped
 *     accepted, running, enrolled, stopping, stopped → removing
 *     any state but refused → gone
 *
 * In every state but refused and gone a machine may exist (`mayLive`). Only after those two can the next attempt begin.
 *
 * A command about one attempt is checked in this order, and the first refusal wins:
 * 1. The node has a row (`not_found`), and the row is of that attempt (`stale`).
 * 2. The rule's own checks.
 * 3. The step is recorded already: `nothing` accepts the command without an event, so that a repeated command does no harm.
 * 4. The table allows the step (`illegal_transition`).
 *
 * An agent's machine has a join token, which is made with the intent. A refusal, a removal and the machine's end each remove that token if
 * it is still unused (`tokenWithdrawn`).
 */
import { supports, theCluster } from "../cluster/state.ts";
import { reject, nothing, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isCloud, type Provider } from "../../kernel/grammar.ts";
import type { World } from "../../kernel/world.ts";
import { hasJoined, members, type NodeRow } from "../member/state.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import {
  cloudInstances,
  deletedAtVendor,
  removedForHealing,
  removedForReplacement,
  waits,
  type CloudInstanceRow,
} from "./state.ts";
import { mayLive, stateAfter, type CloudInstanceState } from "./transitions.ts";
import { carriesAgent, isExpectedAgent, tokenCreated, tokenWithdrawn } from "./agent-machine.ts";
import { recordLostVolumes, releaseNode } from "./release-node.ts";

interface Step {
  readonly event: DomainEvent;
  /** In these states the step is recorded already, and the command changes nothing. */
  readonly doneIn: readonly CloudInstanceState[];
  /** Events that are written after `event`, and only with it. */
  readonly followedBy?: readonly DomainEvent[];
}

const readAgainHint = "read the instance's row again";
const listNodesHint = "aether node list shows those there are";

export const cloudInstanceRules = [
  commands.WantInstance.decidedBy(decideWant),
  commands.AdoptInstance.decidedBy(decideAdopt),
  commands.RecordInstance.decidedBy(decideRecord),
  commands.DescribeInstance.decidedBy(decideDescribe),
  commands.RefuseInstance.decidedBy(decideRefuse),
  commands.RetryInstance.decidedBy(decideRetry),
  commands.RemoveInstance.decidedBy(decideRemove),
  commands.RecordGone.decidedBy(decideGone),
];

/**
 * Records the intent to make a machine, before the cloud is called. `attempt` numbers the machines ever wanted for the node.
 * With `agent` the machine is an agent's, and also gets the token with which it joins.
 */
function decideWant(world: World, command: typeof commands.WantInstance.Type, { at }: DecideContext): Decision {
  const { id, attempt, zone, size, spec, why, agent, program } = command;
  const cloud = requireCloud(world, id, agent === undefined ? "member" : "agent");
  if ("rejected" in cloud) return cloud;
  const member = findMember(world, id);
  if (member !== undefined && isLeaving(member))
    return reject("conflict", `node ${id} is on its way out`, "it needs no machine any more");

  const row = findMachine(world, id);
  // `spec` is a digest of all that is asked of the cloud. The same attempt with another digest is refused below.
  const isRepeated = row !== undefined && row.attempt === attempt && row.state === "wanted" && row.spec === spec;
  if (isRepeated) return nothing;
  const obstacle = whyNoNewAttempt(row, attempt);
  if (obstacle !== null) return reject("stale", obstacle, readAgainHint);
  // A row is held after three failed attempts in a row, or after a refusal that another zone or size would not avoid.
  if (row?.held === true) return reject("conflict", `node ${id} waits for an operator`, `aether node retry ${id}`);

  const intent = { attempt, zone, size, spec, why, provider: cloud.provider, ...(program && { program }) };
  if (agent === undefined) return { events: [events.InstanceWanted.of(id, intent)] };
  return { events: [events.InstanceWanted.of(id, { ...intent, agent }), tokenCreated(world, id, agent.hash, at)] };
}

/** Records a member's machine that bootstrap made before there was a log. The row begins as enrolled. */
export function decideAdopt(world: World, command: typeof commands.AdoptInstance.Type): Decision {
  const { id, attempt, zone, size, instance, address } = command;
  const cloud = requireCloud(world, id, "member");
  if ("rejected" in cloud) return cloud;
  const row = findMachine(world, id);
  if (row !== undefined) {
    const isRepeated = row.attempt === attempt && row.id === instance;
    if (isRepeated) return nothing;
    // Unlike an intent, an adoption may skip attempts.
    if (mayLive(row.state) || attempt <= row.attempt) {
      const message = `node ${id} has ${row.id ?? "a machine"} of attempt ${row.attempt}, which is ${row.state}`;
      return reject("conflict", message, "the leader makes its machines by now");
    }
  }
  return { events: [events.InstanceAdopted.of(id, { attempt, zone, size, instance, address, provider: cloud.provider })] };
}

/** Records a step of the machine's start; none can be skipped. `accepted` brings the machine's id at the cloud, and `running` its address. */
export function decideRecord(world: World, command: typeof commands.RecordInstance.Type): Decision {
  const { id, attempt, instance, address } = command;
  const row = requireAttempt(world, id, attempt);
  if ("rejected" in row) return row;
  const otherMachine = otherMachineRefusal(row, command, "remove the wrong one");
  if (otherMachine !== null) return otherMachine;

  if (command.step === "accepted") {
    const event = events.InstanceAccepted.of(id, { attempt, instance });
    return decideStep(row, { event, doneIn: ["accepted", "running", "enrolled"] });
  }
  if (command.step === "running") {
    if (address === undefined) return reject("invalid", "a machine that runs has an address", "give it");
    return decideStep(row, { event: events.InstanceRunning.of(id, { attempt, address }), doneIn: ["running", "enrolled"] });
  }
  return decideStep(row, { event: events.InstanceEnrolled.of(id, { attempt }), doneIn: ["enrolled"] });
}

/** Records where the machine is, and whether it is a spot machine. It is never refused: lists show machines that are on their way out, too. */
function decideDescribe(world: World, { id, instance, zone, spot }: typeof commands.DescribeInstance.Type): Decision {
  const row = findMachine(world, id);
  if (row?.id !== instance || !supports(world, "machineLabels")) return nothing;
  const event = events.InstanceDescribed.of(id, { attempt: row.attempt, zone, spot });
  const isKnown = row.zone === zone && row.spot === spot;
  return isKnown || stateAfter(row.state, event.type) === undefined ? nothing : { events: [event] };
}

/** Records that the cloud has certainly made no machine. `elsewhere` says that another zone or size may succeed. */
export function decideRefuse(world: World, command: typeof commands.RefuseInstance.Type): Decision {
  const { id, attempt, tag, code, requestId, message } = command;
  const row = requireAttempt(world, id, attempt);
  if ("rejected" in row) return row;
  const elsewhere = command.elsewhere === true ? { elsewhere: true as const } : {};
  const event = events.InstanceRefused.of(id, { attempt, tag, code, requestId, message, ...elsewhere });
  return decideStep(row, { event, doneIn: ["refused"], followedBy: tokenWithdrawn(world, row) });
}

/** An operator lets the leader try again. Changes nothing unless the row waits: for an operator (`held`), or for room at the cloud. */
export function decideRetry(world: World, { id }: typeof commands.RetryInstance.Type, { actor }: DecideContext): Decision {
  const row = requireMachine(world, id);
  if ("rejected" in row) return row;
  if (!waits(row)) return nothing;
  return decideStep(row, { event: events.InstanceRetried.of(id, { by: `${actor.role}:${actor.name}` }), doneIn: [] });
}

/** Records the intent to delete the machine. */
export function decideRemove(world: World, command: typeof commands.RemoveInstance.Type): Decision {
  const { id, attempt, instance, why } = command;
  const row = requireAttempt(world, id, attempt);
  if ("rejected" in row) return row;
  const otherMachine = otherMachineRefusal(row, command, "only what the row names is removed");
  if (otherMachine !== null) return otherMachine;
  // `carriesAgent`: an agent has joined with this machine's token, and has neither left nor been revoked.
  if (carriesAgent(world, row)) return reject("stale", `${id} has joined meanwhile`, "its machine stays");
  const event = events.InstanceRemovalWanted.of(id, { attempt, instance, why });
  return decideStep(row, { event, doneIn: ["removing"], followedBy: tokenWithdrawn(world, row) });
}

/** Records that the cloud no longer has the machine, or never had it. */
export function decideGone(world: World, { id, attempt, how }: typeof commands.RecordGone.Type): Decision {
  const row = requireAttempt(world, id, attempt);
  if ("rejected" in row) return row;
  // The stored field `fruitless` counts the failed attempts in a row. An attempt that has not failed resets the count.
  const failedAttempts = hasAttemptFailed(world, id, row) ? row.fruitless + 1 : 0;
  const event = events.InstanceGone.of(id, { attempt, how, fruitless: failedAttempts });
  const released = row.why === removedForReplacement ? releaseNode(world, row) : [];
  // An absence without a witness proves nothing: the credentials may be those of another project.
  const lost = how === deletedAtVendor || row.state === "removing" ? recordLostVolumes(world, id) : [];
  return decideStep(row, { event, doneIn: ["gone"], followedBy: [...tokenWithdrawn(world, row), ...lost, ...released] });
}

/** An attempt has failed if the cluster still waits for its node to join. */
function hasAttemptFailed(world: World, node: string, row: CloudInstanceRow): boolean {
  // A machine that was removed to heal or replace its node had served before, so its attempt was a success.
  if (row.why === removedForHealing || row.why === removedForReplacement) return false;
  const member = findMember(world, node);
  if (member === undefined) return isExpectedAgent(world, node);
  return !member.left && (!hasJoined(member) || row.replacing === true);
}

function decideStep(row: CloudInstanceRow, { event, doneIn, followedBy = [] }: Step): Decision {
  if (doneIn.includes(row.state)) return nothing;
  if (stateAfter(row.state, event.type) !== undefined) return { events: [event, ...followedBy] };
  return reject(
    "illegal_transition",
    `the instance of ${row.node} is ${row.state}: ${event.type} is not possible`,
    readAgainHint,
  );
}

/** Why there can be no new machine of this attempt, or null. */
function whyNoNewAttempt(row: CloudInstanceRow | undefined, attempt: number): string | null {
  if (row === undefined) return attempt === 1 ? null : `the first attempt is 1, not ${attempt}`;
  if (mayLive(row.state)) return `node ${row.node} has a machine, which is ${row.state}`;
  return attempt === row.attempt + 1 ? null : `node ${row.node} is at attempt ${row.attempt}: ${attempt} is not the next`;
}

/**
 * The cloud in which the node's machine is made. Refuses first an unknown node, then a cluster that is in no cloud.
 * An agent counts as known only while it is expected: it has a row, but has not joined.
 */
function requireCloud(world: World, node: string, role: "member" | "agent"): { readonly provider: Provider } | Rejection {
  const cluster = theCluster(world);
  const isKnown = role === "agent" ? isExpectedAgent(world, node) : findMember(world, node) !== undefined;
  if (cluster === undefined || !isKnown) return reject("not_found", `there is no node ${node}`, listNodesHint);
  const { provider } = cluster.row;
  if (isCloud(provider)) return { provider };
  const message =
    provider === "hosts"
      ? `cluster ${cluster.id} is on your own machines: its leader makes none`
      : `cluster ${cluster.id} is on this computer: its nodes have no machines`;
  return reject("conflict", message, "aether cluster scale --members N changes how many there are");
}

function requireMachine(world: World, node: string): CloudInstanceRow | Rejection {
  return findMachine(world, node) ?? reject("not_found", `node ${node} has no machine`, listNodesHint);
}

/** Like `requireMachine`, but also refuses a command about an older or a later attempt. */
function requireAttempt(world: World, node: string, attempt: number): CloudInstanceRow | Rejection {
  const row = requireMachine(world, node);
  if ("rejected" in row || row.attempt === attempt) return row;
  return reject("stale", `node ${node} is at attempt ${row.attempt}, not ${attempt}`, readAgainHint);
}

/** Refuses a command that names another machine than the row. `row.id` is the id at the cloud, and null until the cloud has given one. */
function otherMachineRefusal(
  row: CloudInstanceRow,
  { id, instance }: { readonly id: string; readonly instance: string },
  hint: string,
): Rejection | null {
  if (row.id === null || row.id === instance) return null;
  return reject("conflict", `attempt ${row.attempt} of ${id} is ${row.id}, not ${instance}`, hint);
}

/** A member that is draining or drained counts as leaving, too. */
const isLeaving = ({ left, duty }: NodeRow): boolean => left || (duty !== "joining" && duty !== "on-duty");

const findMachine = (world: World, node: string): CloudInstanceRow | undefined => world.get(cloudInstances, node)?.row;
const findMember = (world: World, node: string): NodeRow | undefined => world.get(members, node)?.row;
