/** The rules of rolling reboots: requesting, cancelling and advancing one, and the receipts of its agents. */

import { agents, agentLifecycle, observeOnlyRefusal } from "../../cluster/agent/state.ts";
import { reject, nothing, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { poolAmong, selectingPools } from "../../workloads/pool/state.ts";
import { findBlocker } from "../operation/node-state.ts";
import { holderOf, operations } from "../operation/state.ts";
import { fail, stop } from "./adapter.ts";
import { AdvanceReboot, CancelReboot, rebootNodesMax, ReportNodeReboot, RequestReboot } from "./commands.ts";
import { NodeRebootAccepted, NodeRebootPlanned, RebootRequested } from "./events.ts";
import { nodeReboots, reboots } from "./state.ts";
import { answerMs } from "./kind.ts";
import { planSteps } from "./steps.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";

export const noSuchReboot = (id: string): Rejection =>
  reject("not_found", `there is no reboot ${id}`, "see: aether operation list");

export const rebootRules = [
  RequestReboot.decidedBy((world, command, { at }) => {
    const { id, pool, atOnce = 1, drainMs = 3_600_000, bootMs = 900_000, healthyMs = 15_000, reason = "" } = command;
    if (world.get(reboots, id) !== undefined)
      return reject("conflict", `reboot ${id} exists`, `see: aether operation show ${id}`);
    if (world.get(operations, id) !== undefined) return reject("conflict", `operation ${id} exists`, "draw another id");
    const ofPool = pool === undefined ? [] : selectPoolNodes(world, pool);
    const silent =
      command.skipSilent === true ? ofPool.filter(({ row }) => row.contact !== "reachable").map((one) => one.id) : [];
    const left = new Set(silent);
    const nodes = [...new Set([...(command.nodes ?? []), ...ofPool.map((one) => one.id).filter((name) => !left.has(name))])];
    if (nodes.length === 0)
      return pool === undefined
        ? reject("invalid", "a reboot needs nodes or a pool", "see: aether node reboot --help")
        : reject("not_found", `pool ${pool} has no node that is in contact`, "aether pool list shows the pools");
    if (nodes.length > rebootNodesMax)
      return reject("too_large", `a reboot has at most ${rebootNodesMax} nodes`, "name a part of them");
    const planned = [];
    for (const node of nodes) {
      const incarnation = incarnationToReboot(world, node);
      if (typeof incarnation !== "number") return incarnation;
      planned.push(NodeRebootPlanned.of(node, { reboot: id, incarnation, until: at + answerMs }));
    }
    return {
      events: [RebootRequested.of(id, { atOnce, drainMs, bootMs, healthyMs, reason }), ...planned],
      answer: { nodes: nodes.length, silent: silent.slice(0, 100) },
    };
  }),
  CancelReboot.decidedBy((world, { id }, { actor }) => {
    const row = world.get(reboots, id)?.row;
    if (row === undefined) return noSuchReboot(id);
    if (row.stopped !== null) return nothing;
    if (row.ended !== null) return reject("conflict", `reboot ${id} has ended`, `see: aether operation show ${id}`);
    return { events: stop(world, id, "cancelled", `${actor.name} has cancelled it`) };
  }),
  AdvanceReboot.decidedBy((world, { id }, { at }) => {
    const reboot = world.get(reboots, id);
    return reboot === undefined ? nothing : { events: planSteps(world, reboot, at) };
  }),
];

export const nodeRebootRules = [
  ReportNodeReboot.decidedBy((world, { id, state }, { actor }) => {
    if (actor.name !== id) return reject("forbidden", `agent ${actor.name} may not act for node ${id}`);
    const part = world.get(nodeReboots, id);
    if (part?.row.reboot !== state.reboot || (part.row.state !== "checking" && part.row.state !== "rebooting")) return nothing;
    if (state.refusal !== null) return { events: fail(world, part, state.refusal) };
    return part.row.state === "checking" ? { events: [NodeRebootAccepted.of(id, {})] } : nothing;
  }),
];

function selectPoolNodes(world: World, pool: string) {
  const selecting = selectingPools(world);
  return world
    .by(agents, "standing", "active")
    .filter(({ row }) => row.duty !== "shutting-down" && !row.observeOnly && poolAmong(selecting, row.profile) === pool);
}

function incarnationToReboot(world: World, node: string): number | Rejection {
  const refusal = (why: string, hint: string) => reject("conflict", `node ${node} cannot be rebooted: ${why}`, hint);
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agentLifecycle(agent) !== "active")
    return agent === undefined && world.get(members, node) === undefined
      ? reject("not_found", `there is no node ${node}`, "aether node list shows the nodes")
      : refusal("it has no agent", `a fence device can reset it: aether node power ${node} reset`);
  const observes = observeOnlyRefusal(world, node);
  if (observes !== null) return observes;
  const earlier = world.get(nodeReboots, node)?.row.reboot;
  if (earlier !== undefined && world.get(reboots, earlier)?.row.ended === null)
    return refusal(`it is part of reboot ${earlier}`, `follow that: aether operation show ${earlier} --watch`);
  const holder = holderOf(world, node);
  if (holder !== undefined)
    return refusal(`it is part of operation ${holder}`, `follow that: aether operation show ${holder} --watch`);
  const obstacle = findBlocker(world, node);
  if (obstacle !== null)
    return refusal(
      obstacle,
      agent.contact === "reachable" ? `see: aether node show ${node}` : "--skip-silent leaves out the silent nodes of a pool",
    );
  const unfit = whyAgentIsUnfit(world, node);
  return unfit === null ? agent.incarnation : refusal(`its agent ${unfit}`, `see: aether node show ${node}`);
}
