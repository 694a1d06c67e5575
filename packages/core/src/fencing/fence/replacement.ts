/**
 * Decides an operator's order to give a node a new cloud machine. From this entry on the leader needs nobody: it deletes the old machine,
 * frees the node's name when that is gone (`releaseNode`), and makes the new one.
 *
 * Invariant: a machine that may exist is given up only if its node is drained or silent, the quorum can spare it, and a person has named
 * each volume on it. The data guard checks the last (sources/data-guard/disks.ts). A deleted machine has nothing left to guard.
 */
import { AgentRevoked } from "../../cluster/agent/events.ts";
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { conditionsOf } from "../../cluster/cloud-instance-condition/state.ts";
import { carriesAgent, isExpectedAgent } from "../../cluster/cloud-instance/agent-machine.ts";
import { ReplaceInstance } from "../../cluster/cloud-instance/commands.ts";
import { InstanceRemovalWanted, InstanceReplacementOrdered } from "../../cluster/cloud-instance/events.ts";
import { releaseNode } from "../../cluster/cloud-instance/release-node.ts";
import {
  cloudInstances,
  isDeleted,
  removedForReplacement,
  revokedForReplacement,
  type CloudInstanceRow,
} from "../../cluster/cloud-instance/state.ts";
import { mayLive } from "../../cluster/cloud-instance/transitions.ts";
import { budgetRefusal, disruptionBeside, takeBudget } from "../../cluster/disruption/state.ts";
import { isProvided } from "../../cluster/fence-levels/effective-levels.ts";
import { hasSingleton, singletonRefusal } from "../../cluster/member/removal-risks.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumeMigrations } from "../../migration/volume/state.ts";
import { fencings } from "../levels/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { isHeard } from "./deletion.ts";
import { quorumShortfall } from "./guards.ts";

/** The budget ends earlier when the member is back. After this time its absence raises the usual alerts. */
const budgetMs = 900_000;
const statusHint = "see: aether cluster status";

export const replacementRule = ReplaceInstance.decidedBy((world, { id, attempt }, context) => {
  const machine = world.get(cloudInstances, id)?.row;
  if (machine === undefined) return reject("not_found", `the cluster has made no machine for ${id}`, statusHint);
  if (machine.replacing === true) return nothing;
  if (machine.attempt !== attempt) return reject("stale", `${id} has got another machine meanwhile`, statusHint);
  const refusal = leavingRefusal(world, machine) ?? lockRefusal(world, id);
  if (refusal !== null) return refusal;
  return mayLive(machine.state) ? replaceExisting(world, machine, context) : replaceMissing(world, machine);
});

function replaceExisting(world: World, machine: CloudInstanceRow, { actor, at }: DecideContext): Decision {
  const { node, attempt, id: instance, state } = machine;
  if (state !== "enrolled" || instance === null) return reject("not_ready", `the machine of ${node} is ${state}`, statusHint);
  const isMember = machine.agent === undefined;
  const refusal =
    (isMember ? quorumRefusal(world, node) : null) ??
    credentialsRefusal(world) ??
    drainRefusal(world, node) ??
    keptCopyRefusal(world, node);
  if (refusal !== null) return refusal;
  return {
    events: [
      InstanceReplacementOrdered.of(node, { attempt }),
      InstanceRemovalWanted.of(node, { attempt, instance, why: removedForReplacement }),
      ...revokeAgent(world, node),
      ...(isMember ? takeBudget(world, { purpose: "replace", node, by: actor.name, until: at + budgetMs }) : []),
    ],
  };
}

function replaceMissing(world: World, machine: CloudInstanceRow): Decision {
  const { node, attempt } = machine;
  if (isHeard(world, node))
    return reject("conflict", `${node} answers from a machine that the cluster does not manage`, "see: aether cloud orphans");
  if (!isDeleted(machine) && hasSingleton(world, node)) return singletonRefusal(node);
  return { events: [InstanceReplacementOrdered.of(node, { attempt }), ...releaseNode(world, machine)] };
}

/** A revoked agent cannot be put back on duty, so no new volume can reach the machine before its deletion. */
function revokeAgent(world: World, node: string): readonly DomainEvent[] {
  const agent = world.get(agents, node)?.row;
  const isOnMachine = agent !== undefined && agentLifecycle(agent) === "active" && isProvided(world, node);
  return isOnMachine ? [AgentRevoked.of(node, { reason: revokedForReplacement })] : [];
}

function leavingRefusal(world: World, machine: CloudInstanceRow): Rejection | null {
  const { node } = machine;
  const isMember = machine.agent === undefined;
  const row = isMember ? world.get(members, node)?.row : world.get(agents, node)?.row;
  const needsMachine = isMember || carriesAgent(world, machine) || isExpectedAgent(world, node);
  if (needsMachine && row !== undefined && row.duty !== "shutting-down") return null;
  return reject("conflict", `${node} is leaving the cluster`, "aether cluster scale adds nodes");
}

function lockRefusal(world: World, node: string): Rejection | null {
  const lock = world.get(fencings, node)?.row.lock ?? null;
  return lock && reject("conflict", `${lock.by} has locked ${node}: ${lock.because}`, `first: aether fence unlock ${node}`);
}

function quorumRefusal(world: World, node: string): Rejection | null {
  const disruption = disruptionBeside(world, node);
  if (disruption !== undefined) return budgetRefusal(disruption);
  // A vendor may delay a deletion for longer than the budget lasts.
  const doomed = joinedMembers(world).find(({ name }) => world.get(cloudInstances, name)?.row.state === "removing");
  const shortfall = doomed ? `the machine of ${doomed.name} is being deleted` : quorumShortfall(world, node, "stop");
  if (shortfall === null) return null;
  const hint = joinedMembers(world).length < 3 ? "first: aether cluster scale --members 3" : statusHint;
  return reject("quorum_at_risk", `${node} cannot be spared: ${shortfall}`, hint);
}

/** The order cannot be taken back, so a leader that cannot carry it out must not take it. */
function credentialsRefusal(world: World): Rejection | null {
  const condition = conditionsOf(world).troubles.find(({ area }) => area === "credentials");
  return condition === undefined ? null : reject("conflict", `the leader cannot make machines: ${condition.message}`, statusHint);
}

function drainRefusal(world: World, node: string): Rejection | null {
  const member = world.get(members, node)?.row;
  const agent = world.get(agents, node)?.row;
  const mayLead = member?.contact === "reachable" && !isDrained(member.duty);
  const mayServe = agent?.contact === "reachable" && agentLifecycle(agent) === "active" && agent.duty !== "decommissioned";
  return mayLead || mayServe ? reject("conflict", `${node} is not drained`, `first: aether node drain ${node}`) : null;
}

/** The copy that a migration has left may be the only good one, until the new one is verified and its time is over. */
function keptCopyRefusal(world: World, node: string): Rejection | null {
  const kept = world
    .by(volumeMigrations, "node", node)
    .find(({ row }) => row.phase === "committed" || row.phase === "disputed" || (row.phase === "verified" && row.keepMs > 0));
  const volume = kept?.row.volumes[0]?.id;
  if (volume === undefined) return null;
  const name = nameOfVolume(world, volume);
  const hint = `if the present data is intact, first: aether volume remove ${name} --kept-copy`;
  return reject("conflict", `${node} keeps a copy of ${name} from a migration`, hint);
}
