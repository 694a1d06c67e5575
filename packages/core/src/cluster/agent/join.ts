/** The rules of how agents come: by a token, or expected by `cluster scale --agents`. */
import { tokenIdOf } from "../agent-protocol/token.ts";
import { usableToken } from "../agent-token/decide.ts";
import { AgentTokenUsed } from "../agent-token/events.ts";
import { tokens } from "../agent-token/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import {
  rootDiskRefusal,
  hasSingleton,
  singletonRefusal,
  stayRefusal,
  volumeRefusal,
  volumesOn,
} from "../member/removal-risks.ts";
import { members } from "../member/state.ts";
import { JoinAgent, ScaleAgents, type ScaleAgentsAnswer } from "./commands.ts";
import { AgentDrainCancelled, AgentExpected, AgentJoined, AgentLabelled, AgentLimitedToObserving } from "./events.ts";
import { agents, isMemberName, agentLifecycle, type AgentRow } from "./state.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { isMachinePool, machinePoolOf } from "./machine-pool.ts";
import { storedPoolsIn } from "../../config/pool-settings.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { AddedAgentReleased } from "../../maintenance/node-scaling/events.ts";
import { addedAgents, isLeavingAsSpare } from "../../maintenance/node-scaling/state.ts";
import { theCluster } from "../cluster/state.ts";

export const agentsMax = 50_000;

export const joinRules = [
  JoinAgent.decidedBy((world, { id, hash, key, address, observeOnly }, { at }) => {
    const tokenId = tokenIdOf(hash);
    const known = world.get(tokens, tokenId)?.row;
    const name = known?.name ?? id;
    const row = world.get(agents, name)?.row;
    // A repeated join, by a host that missed the answer: its key is already on record.
    if (known?.hash === hash && row?.key === key && agentLifecycle(row) === "active")
      return { events: [], answer: { name, ...(row.observeOnly && { observeOnly: true }) } };
    const token = usableToken(world, hash, at);
    if ("rejected" in token) return token;
    if (row?.key === key)
      return reject("conflict", `this key of ${name} is no longer accepted`, "start over: aether agent leave --force");
    if (token.name !== null && isWithdrawn(world, name, tokenId))
      return reject(
        "conflict",
        `the cluster no longer expects ${name}`,
        "ask an operator for a new token: aether agent token create",
      );
    const refusal = nameRefusal(world, name, row, token.name !== null) ?? tooMany(world, 1);
    if (refusal !== null) return refusal;
    if (observeOnly && isReserved(world, name, row))
      return reject(
        "conflict",
        `${name} is one of the cluster's own nodes, which cannot only observe`,
        "use a token for another name",
      );
    const joined = AgentJoined.of(name, { key, token: tokenId, profile: token.profile, address, ...markReusedName(world, name) });
    const limited = observeOnly ? [AgentLimitedToObserving.of(name, {})] : [];
    const answer = { name, ...(observeOnly && { observeOnly }) };
    return { events: [joined, ...limited, AgentTokenUsed.of(tokenId, { node: name })], answer };
  }),
  ScaleAgents.decidedBy((world, { count, pool = defaultProfile.pool }) => {
    if (!isMachinePool(world, pool)) return unknownPoolRefusal(pool);
    const min = Number(storedPoolsIn(theCluster(world)?.row.configuration)[`${pool}.min`] ?? 0);
    if (count < min)
      return reject("conflict", `pool ${pool} has min = ${min}`, "lower that in [[pools]], then: aether cluster apply FILE");
    const agentsOfPool = (key: string) => world.by(agents, "managed", key).filter(({ id }) => machinePoolOf(world, id) === pool);
    const leaving = agentsOfPool("leaving");
    // An agent is revoked while its old machine is being deleted, and must not be taken for one that leaves.
    const replaced = leaving.find(({ id }) => world.get(cloudInstances, id)?.row.replacing === true);
    if (replaced !== undefined)
      return reject("conflict", `${replaced.id} is being replaced`, `wait for that: aether node replace ${replaced.id}`);
    const all = agentsOfPool("staying")
      .map(({ id, row }) => ({
        id,
        row,
        bound: volumeRefusal(id, volumesOn(world, id)) ?? rootDiskRefusal(world, id) ?? stayRefusal(world, id),
      }))
      .toSorted(
        (a, b) => Number(b.bound !== null) - Number(a.bound !== null) || worth(b.row) - worth(a.row) || a.id.length - b.id.length,
      );
    for (const { id, row, bound } of all.slice(count)) {
      const refusal = bound ?? (row.contact === "lost" && hasSingleton(world, id) ? singletonRefusal(id) : null);
      if (refusal !== null) return refusal;
    }
    const fresh = freshNames(world, count - all.length);
    const answer: ScaleAgentsAnswer = {
      count,
      expected: [...all.slice(0, count).flatMap(({ id, row }) => (agentLifecycle(row) === "expected" ? [id] : [])), ...fresh],
      surplus: [...leaving, ...all.slice(count)].map(({ id }) => id),
    };
    const kept = all.slice(0, count).flatMap(({ id }) => keepForPerson(world, id, "cluster scale has asked for it"));
    return tooMany(world, fresh.length) ?? { events: [...kept, ...fresh.flatMap((name) => expectInPool(name, pool))], answer };
  }),
];

/** An agent that the leader has added for demand stays from now on, as if a person had added it. */
export function keepForPerson(world: World, id: string, because: string): readonly DomainEvent[] {
  const row = world.get(agents, id)?.row;
  if (row === undefined || world.get(addedAgents, id) === undefined) return [];
  const released = AddedAgentReleased.of(id, { because });
  return isLeavingAsSpare(row) ? [released, AgentDrainCancelled.of(id, {})] : [released];
}

/** For `AgentJoined`. An expected agent counts too, because its row has replaced that of any former host. */
export const markReusedName = (world: World, name: string): { readonly reusesName?: true } =>
  world.get(agents, name) !== undefined ? { reusesName: true } : {};

export const unknownPoolRefusal = (pool: string): Rejection =>
  reject(
    "not_found",
    `the cluster file has no pool ${pool}`,
    "in a cloud, add a [[pools]] entry, then: aether cluster apply FILE",
  );

export function expectInPool(name: string, pool: string) {
  const expected = AgentExpected.of(name, {});
  return pool === defaultProfile.pool ? [expected] : [expected, AgentLabelled.of(name, { profile: { ...defaultProfile, pool } })];
}

const isReserved = (world: World, name: string, row: AgentRow | undefined): boolean =>
  isMemberName(name) || world.get(members, name) !== undefined || (row !== undefined && row.managed && !row.left);

function nameRefusal(world: World, name: string, row: AgentRow | undefined, isNamedByToken: boolean): Rejection | null {
  if (row !== undefined && agentLifecycle(row) === "active") {
    const hint = `choose another name with --name; if this host replaces it, first: aether node revoke ${name}`;
    return reject("conflict", `there is a node ${name} already`, hint);
  }
  if (!isReserved(world, name, row) || isNamedByToken) return null;
  const hint = `choose another name with --name, or use a token made for it: aether agent token create --name ${name}`;
  return reject("conflict", `the name ${name} is reserved for the cluster's own nodes`, hint);
}

/** A machine that is about to be removed must not come back as a host that nobody manages. */
function isWithdrawn(world: World, name: string, tokenId: string): boolean {
  const agent = world.get(agents, name);
  if (agent === undefined || !agent.row.managed || !(agent.row.left || agent.row.revoked)) return false;
  return (world.get(tokens, tokenId)?.index ?? 0) < agent.index;
}

function tooMany(world: World, more: number): Rejection | null {
  if (world.count(agents) - world.countBy(agents, "standing", "left") + more <= agentsMax) return null;
  return reject("too_many", `a cluster has at most ${agentsMax} agents`, "remove those that are gone: aether node shutdown NODE");
}

/** Ranks agents for scaling down: those with the lowest value go first. */
const worth = (row: AgentRow): number =>
  agentLifecycle(row) === "active" ? 1 + Number(row.duty === "on-duty") + 2 * Number(row.contact === "reachable") : 0;

/** a1, a2, …: the lowest that no row has. The machine of one that left may still be on its way out. */
export function freshNames(world: World, count: number): readonly string[] {
  const names: string[] = [];
  for (let n = 1; names.length < count; n++) {
    if (world.get(agents, `a${n}`) === undefined && world.get(members, `a${n}`) === undefined) names.push(`a${n}`);
  }
  return names;
}
