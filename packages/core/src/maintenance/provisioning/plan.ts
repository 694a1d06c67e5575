/**
 * What a leader does about the cloud machines of its nodes: a pure rule from the rows, and from what it saw at the vendor's, to what comes
 * next. A machine's row goes from wanted through accepted (by the vendor) and running to enrolled (set up as its node). To heal a lost node
 * is to replace its machine. A machine is replaced only when it is proven gone or off; what is not in the rows is never touched.
 */
import { theCluster } from "../../cluster/cluster/state.ts";
import { RecordGone, RecordInstance, RemoveInstance, WantInstance } from "../../cluster/cloud-instance/commands.ts";
import {
  abandonedByRecovery,
  cloudInstances,
  deletedAtVendor,
  isDeleted,
  type CloudInstanceRow,
} from "../../cluster/cloud-instance/state.ts";
import { mayLive } from "../../cluster/cloud-instance/transitions.ts";
import type { Command } from "../../kernel/command.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { isCloud } from "../../kernel/grammar.ts";
import { ForgetNode } from "../../cluster/member/commands.ts";
import { hasJoined, joinedMembers, members, type NodeRow } from "../../cluster/member/state.ts";
import { choosePlace, countInZones, placesOf, type Places } from "./zone-and-size.ts";
import { agentAddressOf } from "../../cluster/agent-protocol/endpoint.ts";
import { agents } from "../../cluster/agent/state.ts";
import { carriesAgent, isExpectedAgent } from "../../cluster/cloud-instance/agent-machine.ts";
import { ReplaceFencedMachine, RequestHealingFence } from "../../fencing/fence/commands.ts";
import { Guards } from "../../fencing/fence/guards.ts";
import { mayHealDeletedAgent, nextHealingStep } from "../../fencing/fence/healing.ts";
import { lostSince, isStaying, nextToHeal } from "./replace-lost-member.ts";
import { isReclaimed, memberHealAfterMs } from "./reclaimed.ts";
import { silentAgentPollMs, silentPollMs } from "./silent-nodes.ts";
import { machinePoolOf } from "../../cluster/agent/machine-pool.ts";
import { RequestPower } from "../../fencing/power/commands.ts";
import { addedAgents } from "../node-scaling/state.ts";
import { findTie } from "../node-scaling/ties.ts";

export interface ProvisioningSettings extends Places {
  /** Null: lost nodes are not replaced. */
  readonly healAfterMs: number | null;
  /** Whether `[cloud] spot` is set. Lost members are then replaced also without `healAfterMs`. */
  readonly hasSpotMembers?: boolean;
  /** A factor for the polling intervals; 1 when absent. It is lower only with a fake vendor, whose time runs faster. */
  readonly pace?: number;
}

/** The result of the leader's last look at a machine, that is, its last poll of the vendor. A new leader has none, which costs it two looks. */
export interface Observation {
  /** The vendor's name of it. */
  readonly instance: string;
  readonly state: "pending" | "running" | "stopping" | "stopped" | "deleting" | "failed" | "absent";
  /** "" while it has none. */
  readonly address: string;
  /** The leader does not hear the machine's daemon, but the daemon presents its certificate when it is dialled. */
  readonly isAwake?: boolean;
  /** The machine is absent, and the same credentials have found another member's. */
  readonly isWitnessed?: boolean;
  /** When it was looked at, Unix milliseconds. */
  readonly at: number;
  /** Since when every look has found no such machine; null if the last one found it. */
  readonly absentSince: number | null;
}

export interface ProvisioningFacts {
  readonly world: World;
  /** By node. */
  readonly seen: ReadonlyMap<string, Observation>;
  /** When this member began to lead, Unix milliseconds. The silence that rows record may date from before a restart of the whole cluster. */
  readonly leadingSince: number;
  /** Since when this member has known a leader, but for elections. `heal_after` counts from here. Default: `leadingSince`. */
  readonly steadySince?: number;
}

interface Subject {
  readonly node: string;
  readonly attempt: number;
}
/** Known to the vendor by this name. */
interface Known extends Subject {
  readonly instance: string;
}

export type Call =
  | (Subject & { readonly call: "ensure"; readonly zone: string; readonly size: string } & Pick<CloudInstanceRow, "agent">)
  | (Known & { readonly call: "delete" })
  /** `dial`: whether its daemon is to be looked for as well. */
  | (Known & { readonly call: "look"; readonly dial?: boolean })
  | (Known & { readonly call: "enrol"; readonly address: string; readonly member: number });

/** `say` submits a command, in the order of the acts. `call` goes to the vendor, or to the machine. Each node has at most one act. */
export type Act = { readonly do: "say"; readonly command: Command } | ({ readonly do: "call" } & Call);

/** Two looks that find nothing must be this far apart, because lists and reads of a vendor may lag. */
export const windowMs = 30_000;
/** While a machine is waited for: at first often, and a tenth of its age later on. */
const pollIntervalMs = (ageMs: number): number => Math.min(10_000, Math.max(1_000, ageMs / 10));
/** How often to check that a machine still exists while its enrollment is being retried. */
const pollEnrollingMs = 120_000;
/** The time allowed from the vendor's acceptance until the machine runs. */
export const runningWithinMs = 900_000;
/** From running to enrolled: a first boot loads and unpacks the bundle. */
export const enrolledWithinMs = 1_800_000;
/** The time allowed from enrollment until the node joins. */
export const joinedWithinMs = 600_000;
/** The wait before trying again, after no zone had room for any size. */
export const roomAgainMs = 600_000;
/**
 * An intent is a machine that is wanted and not yet accepted by the vendor. It cannot be withdrawn, so agents wait while this many are
 * open.
 */
export const openIntentsMax = 32;
const intentAgainMs = 5_000;

export interface NodePlan {
  readonly node: string;
  readonly act: Act | null;
  /** When the passing of time alone may change this plan; Infinity for never. */
  readonly nextAt: number;
}

/**
 * Plans for the named nodes, and reads the instance of no other. Members are the exception: only one is replaced at a time, so naming one
 * plans for all of them.
 */
export function planNodes(
  facts: ProvisioningFacts,
  settings: ProvisioningSettings,
  now: number,
  names: readonly string[] | "all",
): readonly NodePlan[] {
  const { world } = facts;
  if (!managesCloudInstances(world)) return [];
  const named = names === "all" ? allNames(world) : names;
  const others = named.filter((name) => world.get(members, name) === undefined).toSorted();
  const withMembers = names === "all" || others.length < named.length;
  const nodes = withMembers ? [...world.all(members)].toSorted((a, b) => (a.id < b.id ? -1 : 1)) : [];
  const healAfterMs = memberHealAfterMs(settings);
  const memberToHeal =
    healAfterMs === null
      ? null
      : nextToHeal({ world, leadingSince: facts.steadySince ?? facts.leadingSince }, nodes, healAfterMs, now);
  const planner = new Planner(facts, settings, now, memberToHeal);
  return [...nodes.map(({ id }) => id), ...others].map((name) => planner.plan(name));
}

const allNames = (world: World): readonly string[] => [
  ...new Set([...world.all(cloudInstances), ...world.by(agents, "standing", "expected")].map(({ id }) => id)),
];

/** Until the cluster is ready, bootstrap makes the machines. */
export function managesCloudInstances(world: World): boolean {
  const cluster = theCluster(world)?.row;
  return cluster !== undefined && isCloud(cluster.provider) && cluster.state === "ready";
}

class Planner {
  readonly #world: World;
  readonly #guards: Guards;
  readonly #seen: ProvisioningFacts["seen"];
  readonly #settings: ProvisioningSettings;
  readonly #now: number;
  /** The one member whose machine may be replaced now. */
  readonly #memberToHeal: string | null;
  readonly #leadingSince: number;
  readonly #steadySince: number;
  readonly #pace: number;
  readonly #windowMs: number;
  /** By pool, the machines in each zone, those included that are wanted in this plan. */
  readonly #inZone = new Map<string | undefined, Map<string, number>>();
  #openIntents: number;
  /** `NodePlan.nextAt` of the node that is being planned for. */
  #nextAt = Infinity;

  constructor(
    { world, seen, leadingSince, steadySince = leadingSince }: ProvisioningFacts,
    settings: ProvisioningSettings,
    now: number,
    memberToHeal: string | null,
  ) {
    this.#world = world;
    this.#guards = new Guards(world);
    this.#seen = seen;
    this.#leadingSince = leadingSince;
    this.#steadySince = steadySince;
    this.#settings = settings;
    this.#now = now;
    this.#memberToHeal = memberToHeal;
    const { pace = 1 } = settings;
    this.#windowMs = windowMs * pace;
    this.#pace = pace;
    this.#openIntents = world.countBy(cloudInstances, "state", "wanted");
  }

  plan(name: string): NodePlan {
    this.#nextAt = Infinity;
    const node = this.#world.get(members, name);
    const row = this.#world.get(cloudInstances, name)?.row;
    const healAfterMs = memberHealAfterMs(this.#settings);
    // Only the side effect is wanted: plan again when this member is due to be healed.
    if (healAfterMs !== null && node?.row.contact === "lost")
      this.#reached(lostSince(node, row, this.#steadySince) + healAfterMs);
    const act = node === undefined ? this.#ofAgent(name, row) : this.#ofMember(node, row);
    return { node: name, act, nextAt: this.#nextAt };
  }

  /** Whether `at` has come. Make every comparison with the time through this, because it also records when to plan again. */
  #reached(at: number): boolean {
    if (this.#now < at) this.#nextAt = Math.min(this.#nextAt, at);
    return this.#now >= at;
  }

  #ofMember(node: Stored<NodeRow>, row: CloudInstanceRow | undefined): Act | null {
    if (node.row.left) return this.#ofLeft(node, row);
    if (row === undefined || !mayLive(row.state)) return this.#ofMissing(node, row);
    switch (row.state) {
      case "wanted":
        return ensure(row);
      case "accepted":
        return this.#ofAccepted(row);
      case "running":
        return this.#ofRunning(row, hasJoined(node.row) && node.row.contact !== "lost", node.row.member);
      case "enrolled":
        return this.#ofEnrolled(node, row);
      default:
        return this.#ofLeaving(row, row.why);
    }
  }

  /** Also plans for a machine whose name no node has any more. */
  #ofAgent(name: string, row: CloudInstanceRow | undefined): Act | null {
    const isExpected = isExpectedAgent(this.#world, name);
    if (row !== undefined && isDeleted(row) && carriesAgent(this.#world, row)) return this.#healAgent(row);
    if (row === undefined || !mayLive(row.state)) return isExpected && row?.held !== true ? this.#wantAgent(name, row) : null;
    if (!isExpected && !carriesAgent(this.#world, row))
      return this.#ofLeaving(row, row.agent === undefined ? "its node is forgotten" : "its agent has left or is revoked");
    if (row.state === "wanted") return ensure(row);
    if (row.state === "accepted") return this.#ofAccepted(row);
    if (row.state === "running") return this.#ofRunning(row, !isExpected, null);
    return row.state === "enrolled" ? this.#ofEnrolledAgent(row) : this.#ofLeaving(row, row.why);
  }

  /** The lookups begin at the first suspicion, so that the proof is ready soon after the agent is lost. */
  #ofEnrolledAgent(row: CloudInstanceRow): Act | null {
    const contact = this.#world.get(agents, row.node)?.row.contact;
    if (contact !== "suspected" && contact !== "lost") return null;
    if (contact === "lost" && this.#isProvenDeleted(row)) return gone(row, deletedAtVendor);
    const everyMs = silentAgentPollMs(this.#world) * this.#pace;
    // All lookups fall due at multiples of the interval, so that they can share a list.
    const lastPollAt = this.#observationOf(row)?.at ?? 0;
    return this.#healAgent(row) ?? this.#poll(row, everyMs - (lastPollAt % everyMs));
  }

  #healAgent(row: CloudInstanceRow): Act | null {
    const agent = this.#world.get(agents, row.node);
    const { healAfterMs } = this.#settings;
    if (agent?.row.contact !== "lost") return null;
    // Its pool removes it, and orders another machine only if work waits.
    if (this.#world.get(addedAgents, row.node) !== undefined && findTie(this.#world, row.node) === null) return null;
    // Such a machine never returns, so there is nothing to wait for. The notice has drained its agent as a rule.
    if (agent.row.duty !== "shutting-down" && isReclaimed(this.#world, row, this.#observationOf(row)?.state))
      return this.#heal(row);
    if (healAfterMs === null || !isStaying(agent.row)) return null;
    return this.#reached(lostSince(agent, row, this.#steadySince) + healAfterMs) ? this.#heal(row) : null;
  }

  #heal(row: CloudInstanceRow): Act | null {
    const { node, attempt } = row;
    const step = mayHealDeletedAgent(this.#world, this.#guards, row)
      ? "replace"
      : nextHealingStep(this.#world, this.#guards, node);
    if (step === "fence") return submit(RequestHealingFence.of(node, { because: "it has been lost for longer than heal_after" }));
    if (step === "start") return submit(RequestPower.of(node, { action: "on" }));
    if (step === "replace") return submit(ReplaceFencedMachine.of(node, { attempt }));
    // Guards, placements and volumes change without a change of this node's rows.
    this.#reached(this.#now + this.#windowMs);
    return null;
  }

  #wantAgent(name: string, row: CloudInstanceRow | undefined): Act | null {
    if (this.#openIntents >= openIntentsMax) {
      this.#nextAt = this.#now + intentAgainMs * this.#pace;
      return null;
    }
    const join = joinedMembers(this.#world).map(({ address }) => agentAddressOf(address));
    // The hash of zeros is a placeholder: see `#want`.
    return this.#want(name, row, { why: "its agent is expected", agent: { join, hash: "0".repeat(64) } });
  }

  /** Its row stays until the machine is gone, so that a restart of the whole cluster does not forget it. */
  #ofLeft({ id, row: node }: Stored<NodeRow>, row: CloudInstanceRow | undefined): Act | null {
    // A member that joined and has no instance row is not forgotten: it may have a machine that bootstrap never handed over.
    if (row === undefined) return hasJoined(node) ? null : submit(ForgetNode.of(id, {}));
    // The name of a member that a recovery gave up stays taken, because volumes and a kept machine may still have it.
    if (row.why.startsWith(abandonedByRecovery)) return null;
    return mayLive(row.state) ? this.#ofLeaving(row, "its node has left") : submit(ForgetNode.of(id, {}));
  }

  /** A machine that was once wanted is created first, so that it has an id by which it can be deleted and seen to be gone. */
  #ofLeaving(row: CloudInstanceRow, why: string): Act | null {
    if (!mayLive(row.state)) return null;
    const { node, attempt, state, id: instance } = row;
    if (instance === null) return ensure(row);
    if (this.#isGone(row)) return gone(row, "the vendor has none such");
    if (state !== "removing") return submit(RemoveInstance.of(node, { attempt, instance, why }));
    return this.#isDue(row, this.#windowMs) ? { do: "call", call: "delete", node, attempt, instance } : null;
  }

  /**
   * For a member without a machine. One that has joined gets a new machine only when it is the one to heal, or by an operator's order.
   * A `held` row needs an operator.
   */
  #ofMissing({ id, row: node }: Stored<NodeRow>, row: CloudInstanceRow | undefined): Act | null {
    if (!isStaying(node) || row?.held === true) return null;
    // The old member must be lost first. Otherwise `#ofRunning` would take its contact for that of the new machine.
    if (row?.replacing === true && node.contact === "lost") return this.#want(id, row, { why: "an operator has ordered it" });
    if (hasJoined(node) && (row === undefined || this.#memberToHeal !== id)) return null;
    return this.#want(id, row, { why: hasJoined(node) ? "its machine was lost" : "it is joining and has no machine" });
  }

  /** Asks for a machine in a zone and size that were not refused yet. When all were, it waits for `roomAgainMs`, and starts over. */
  #want(id: string, row: CloudInstanceRow | undefined, intent: Pick<CloudInstanceRow, "why" | "agent">): Act | null {
    const pool = machinePoolOf(this.#world, id);
    const places = placesOf(this.#world, this.#settings, id);
    const inZone = this.#inZone.get(pool) ?? countInZones(this.#world, this.#settings, pool);
    this.#inZone.set(pool, inZone);
    const tried = row?.state === "refused" ? row.tried : [];
    const place = choosePlace(places, tried, inZone);
    if (place === null && !this.#reached((row?.since ?? 0) + roomAgainMs)) return null;
    const { zone, size } = place ?? choosePlace(places, [], inZone) ?? this.#firstPlace();
    inZone.set(zone, (inZone.get(zone) ?? 0) + 1);
    this.#openIntents += 1;
    // The executor knows the digest of the specification and the hash of an agent's token, and fills them in.
    return submit(WantInstance.of(id, { attempt: (row?.attempt ?? 0) + 1, zone, size, spec: "", ...intent }));
  }

  #ofAccepted(row: CloudInstanceRow): Act | null {
    const { node, attempt, id: instance, since } = row;
    if (instance === null) throw new Error(`the instance of ${node} is accepted and has no name`);
    if (this.#isGone(row)) return gone(row, "it ended before it ran");
    const observation = this.#observationOf(row);
    if (observation?.state === "running" && observation.address !== "")
      return submit(RecordInstance.of(node, { attempt, step: "running", instance, address: observation.address }));
    const everyMs = pollIntervalMs(this.#now - since) * this.#pace;
    // An agent joins by itself, also while the vendor does not show that its machine runs.
    if (carriesAgent(this.#world, row)) return this.#poll(row, everyMs);
    const remove = (why: string): Act => submit(RemoveInstance.of(node, { attempt, instance, why }));
    if (observation?.state === "failed" || observation?.state === "stopped")
      return remove(`it is ${observation.state} and has never run`);
    if (this.#hasWaited(row, runningWithinMs)) return remove(`it did not run within ${runningWithinMs / 60_000} minutes`);
    return this.#poll(row, everyMs);
  }

  /** `member` is null for an agent: nobody enrolls it, it joins by itself. */
  #ofRunning(row: CloudInstanceRow, hasNodeJoined: boolean, member: number | null): Act | null {
    const { node: id, attempt, id: instance, address } = row;
    if (instance === null || address === null) throw new Error(`the instance of ${id} runs and has no name or address`);
    // The node has joined, so it was enrolled, although no leader recorded that.
    if (hasNodeJoined) return submit(RecordInstance.of(id, { attempt, step: "enrolled", instance }));
    if (this.#isGone(row)) return gone(row, "it ended before it was enrolled");
    const observation = this.#observationOf(row);
    const remove = (why: string): Act => submit(RemoveInstance.of(id, { attempt, instance, why }));
    if (observation?.state === "failed" || observation?.state === "stopped")
      return remove(`it is ${observation.state} and was never enrolled`);
    if (this.#hasWaited(row, enrolledWithinMs)) return remove(`it was not enrolled within ${enrolledWithinMs / 60_000} minutes`);
    const poll = this.#poll(row, pollEnrollingMs * this.#pace);
    return poll ?? (member === null ? null : { do: "call", call: "enrol", node: id, attempt, instance, address, member });
  }

  #ofEnrolled({ id, row: node }: Stored<NodeRow>, row: CloudInstanceRow): Act | null {
    const isOverdue = !hasJoined(node) && this.#hasWaited(row, joinedWithinMs);
    const everyMs = silentPollMs * this.#pace;
    if (node.contact === "suspected") return this.#poll(row, everyMs);
    if (node.contact !== "lost" && !isOverdue) return null;
    if (this.#isProvenDeleted(row)) return gone(row, deletedAtVendor);
    if (this.#isGone(row)) return gone(row, "the vendor has none such any more");
    const observation = this.#observationOf(row);
    const isFresh = observation !== undefined && observation.state !== "absent" && this.#now - observation.at < this.#windowMs;
    // A daemon that answers when dialled is alive, whatever keeps it from being heard. An operator is told, and its machine stays.
    if (this.#memberToHeal === id && isFresh && observation.isAwake !== true)
      return this.#heal(row) ?? this.#poll(row, everyMs, true);
    return this.#poll(row, everyMs, true);
  }

  #firstPlace(): { readonly zone: string; readonly size: string } {
    const { zones, sizes } = this.#settings;
    const zone = zones[0];
    const size = sizes[0];
    if (zone === undefined || size === undefined) throw new Error("there is neither a zone nor a size to make machines of");
    return { zone, size };
  }

  /** Whether the row has been in its state for `ms` under this leader. */
  #hasWaited({ since }: CloudInstanceRow, ms: number): boolean {
    return this.#reached(Math.max(since, this.#leadingSince) + ms);
  }

  /** What was seen of the machine that the row is about. */
  #observationOf({ node, id }: CloudInstanceRow): Observation | undefined {
    const observation = this.#seen.get(node);
    return observation?.instance === id ? observation : undefined;
  }

  /** Whether looks that are at least `windowMs` apart have all found no such machine. */
  #isGone(row: CloudInstanceRow): boolean {
    const observation = this.#observationOf(row);
    return (
      observation?.state === "absent" &&
      observation.absentSince !== null &&
      observation.at - observation.absentSince >= this.#windowMs
    );
  }

  #isProvenDeleted(row: CloudInstanceRow): boolean {
    return this.#isGone(row) && this.#observationOf(row)?.isWitnessed === true;
  }

  /** A machine that was found absent is asked for again only after `everyMs`. */
  #isDue(row: CloudInstanceRow, everyMs: number): boolean {
    const observation = this.#observationOf(row);
    return observation?.state !== "absent" || this.#reached(observation.at + everyMs);
  }

  #poll(row: CloudInstanceRow, everyMs: number, dial = false): Act | null {
    const { node, attempt, id: instance } = row;
    const observation = this.#observationOf(row);
    const every = observation?.state === "absent" ? this.#windowMs : everyMs;
    if (instance === null || (observation !== undefined && !this.#reached(observation.at + every))) return null;
    return { do: "call", call: "look", node, attempt, instance, ...(dial ? { dial } : {}) };
  }
}

const submit = (command: Command): Act => ({ do: "say", command });
const gone = ({ node, attempt }: CloudInstanceRow, how: string): Act => submit(RecordGone.of(node, { attempt, how }));
const ensure = ({ node, attempt, zone, size, agent }: CloudInstanceRow): Act => ({
  do: "call",
  call: "ensure",
  node,
  attempt,
  zone,
  size,
  ...(agent && { agent }),
});
