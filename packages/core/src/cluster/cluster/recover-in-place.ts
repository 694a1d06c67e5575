/**
 * What a recovery on the survivor's own machine adds to the log. The cluster keeps the machines of the survivor and of its agents. The
 * command has dealt with the other members' machines before, so their agents leave as fenced, and their instances start elsewhere at once.
 */
import { memberRolesIn } from "../../config/member-roles.ts";
import { FenceHostWiped, FenceProven, FenceRequested } from "../../fencing/fence/events.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { AgentLeft, AgentLost, AgentShutdownStarted } from "../agent/events.ts";
import { agents, isMonitored } from "../agent/state.ts";
import { InstanceAdopted, InstanceGone } from "../cloud-instance/events.ts";
import { type CloudInstanceRow, cloudInstances } from "../cloud-instance/state.ts";
import { mayLive } from "../cloud-instance/transitions.ts";
import { isProvided } from "../fence-levels/effective-levels.ts";
import { volumesOn } from "../member/removal-risks.ts";
import { allMembers } from "../member/state.ts";
import { theCluster } from "./state.ts";

/** Why another member's machine does no more work. */
export type MachineEnd = "deleted" | "retired" | "declared";

export interface LostMember {
  readonly node: string;
  readonly end: MachineEnd;
}

/** What the survivor's log says of the members, as far as the command needs it to deal with their machines. */
export interface MemberInventory {
  /** How many members the cluster was to have. */
  readonly size: number;
  readonly recoveries: number;
  /** Agents whose machines were being made. See {@link isUnfinished}. */
  readonly unfinished: readonly string[];
  /** Former members. A machine that one of them still has is left alone. */
  readonly former: readonly string[];
  /** `instance` is the machine's id at the vendor. `volumes` have their only data on that member. */
  readonly members: readonly { readonly node: string; readonly instance: string | null; readonly volumes: readonly string[] }[];
  /** What people call these volumes, by id. */
  readonly volumeNames?: Readonly<Record<string, string>>;
}

const proofs = {
  deleted: { by: "provider", evidence: "the vendor has deleted its machine" },
  retired: { by: "operator", evidence: "the recovery has stopped its agent and its workloads" },
  declared: { by: "operator", evidence: "the operator has declared it lost in the recovery" },
} as const;

export function listMemberInventory(world: World, nameOf: (volume: string) => string): MemberInventory {
  const cluster = theCluster(world)?.row;
  const members = allMembers(world)
    .filter(({ left }) => !left)
    .map(({ name }) => ({
      node: name,
      instance: world.get(cloudInstances, name)?.row.id ?? null,
      volumes: volumesOn(world, name),
    }));
  const former = allMembers(world).flatMap(({ name, left }) => (left ? [name] : []));
  const unfinished = [...world.all(cloudInstances)].filter(({ row }) => isUnfinished(world, row)).map(({ id }) => id);
  const ids = members.flatMap(({ volumes }) => volumes);
  const volumeNames = Object.fromEntries(ids.map((id) => [id, nameOf(id)]));
  return { volumeNames, former, unfinished, size: cluster?.size ?? 1, recoveries: cluster?.recoveries?.length ?? 0, members };
}

/** Whether this is an agent's machine that has not joined yet. Its token is for the old cluster's id, so the leader must make another. */
export const isUnfinished = (world: World, { node, state }: CloudInstanceRow): boolean =>
  ["wanted", "accepted", "running"].includes(state) && world.by(agents, "standing", "expected").some(({ id }) => id === node);

/** Ends and fences the agent of a lost member. */
export function fenceLostMember(world: World, { node, end }: LostMember): readonly DomainEvent[] {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || !isMonitored(agent)) return [];
  // Where members bring no agents, an operator may have joined another host under the member's name.
  const isOnMachine = memberRolesIn(theCluster(world)?.row.configuration).agents || isProvided(world, node);
  if (!isOnMachine) return [];
  const because = "the cluster was recovered without it";
  const events: DomainEvent[] = [];
  if (agent.contact !== "lost") events.push(AgentLost.of(node, {}));
  if (agent.duty !== "shutting-down") events.push(AgentShutdownStarted.of(node, { forced: true, reason: because }));
  if (!agent.left) events.push(AgentLeft.of(node, { confirmed: false }));
  events.push(FenceRequested.of(node, { cause: "operator", because, incarnation: agent.incarnation, notBefore: 0 }));
  events.push(FenceProven.of(node, proofs[end]));
  if (end === "deleted") events.push(FenceHostWiped.of(node, { because }));
  return events;
}

/** The old leader may have been stopping or removing the survivor's machine. The survivor would finish that, and so end itself. */
export function keepOwnMachine(world: World, node: string, address: string): readonly DomainEvent[] {
  const row = world.get(cloudInstances, node)?.row;
  if (row === undefined || row.id === null || row.state === "enrolled" || !mayLive(row.state)) return [];
  const { attempt, zone, size, provider } = row;
  return [
    InstanceGone.of(node, { attempt, how: "the recovered cluster adopts it", fruitless: 0 }),
    InstanceAdopted.of(node, { attempt, zone, size, provider, instance: row.id, address }),
  ];
}
