/** Checks the plan's commands against the rows: `max`, `min`, and that no machine is deleted with data or with work that may still run. */
import { ShutDownAgent } from "../../cluster/agent/commands.ts";
import { decideShutDown } from "../../cluster/agent/decide.ts";
import { needsEvacuation } from "../../cluster/agent/drain.ts";
import { AgentDrainCancelled, AgentDrainStarted } from "../../cluster/agent/events.ts";
import { expectInPool, freshNames, keepForPerson } from "../../cluster/agent/join.ts";
import { machinePoolOf } from "../../cluster/agent/machine-pool.ts";
import { agents } from "../../cluster/agent/state.ts";
import { hasSingleton } from "../../cluster/member/removal-risks.ts";
import { nothing, reject } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { countOrderable, listLiveAgents, listScaledPools } from "../../scheduling/demand/scaled-pool.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { AddAgents, DrainSpareAgent, KeepSpareAgent, RemoveAddedAgent } from "./commands.ts";
import { AddedAgentReleased, AgentAddedForDemand, SpareAgentKept } from "./events.ts";
import { addedAgents, isLeavingAsSpare, spareReason } from "./state.ts";
import { findTie } from "./ties.ts";

const findPool = (world: World, pool: string | undefined) => listScaledPools(world).find(({ name }) => name === pool);
const findAdded = (world: World, id: string) =>
  world.get(addedAgents, id) === undefined ? undefined : world.get(agents, id)?.row;

/** Whether deleting its machine loses nothing, and lets nothing run twice. */
export const isDispensable = (world: World, node: string): boolean =>
  findTie(world, node) === null && !hasSingleton(world, node) && world.countBy(cloudDisks, "node", node) === 0;

export const nodeScalingRules = [
  AddAgents.decidedBy((world, { id, count, orders }) => {
    const pool = findPool(world, id);
    if (pool === undefined || listLiveAgents(world, id).length !== count || orders.length > countOrderable(world, pool))
      return reject("stale", `pool ${id} has changed`);
    const names = freshNames(world, orders.length);
    const events = orders.flatMap((order, at) => {
      const name = names[at] ?? "";
      return [...expectInPool(name, id), AgentAddedForDemand.of(name, order)];
    });
    return { events };
  }),

  DrainSpareAgent.decidedBy((world, { id }) => {
    const pool = findPool(world, machinePoolOf(world, id));
    if (pool === undefined || findAdded(world, id)?.duty !== "on-duty") return nothing;
    const staying = listLiveAgents(world, pool.name).filter(({ row }) => !isLeavingAsSpare(row));
    const obstacle = staying.length <= pool.min ? "its pool is at its min" : findTie(world, id);
    if (obstacle !== null) return reject("conflict", `${id} stays: ${obstacle}`);
    return { events: [AgentDrainStarted.of(id, { reason: spareReason, evacuates: needsEvacuation(world, id) })] };
  }),

  KeepSpareAgent.decidedBy((world, { id, because, hasFailed }) => {
    const agent = findAdded(world, id);
    if (agent === undefined || !isLeavingAsSpare(agent)) return nothing;
    return { events: [SpareAgentKept.of(id, { because, hasFailed }), AgentDrainCancelled.of(id, {})] };
  }),

  RemoveAddedAgent.decidedBy((world, { id, because }) => {
    if (world.get(addedAgents, id) === undefined) return nothing;
    const released = AddedAgentReleased.of(id, { because });
    const agent = world.get(agents, id)?.row;
    if (agent === undefined || agent.duty === "shutting-down") return { events: [released] };
    if (findPool(world, machinePoolOf(world, id)) === undefined) return { events: keepForPerson(world, id, because) };
    if (!isDispensable(world, id)) return reject("conflict", `${id} stays: data or work depends on it`);
    // Without force, an agent that has joined or returned meanwhile is refused, because it is not drained.
    const shutdown = decideShutDown(agent, ShutDownAgent.of(id, { force: agent.contact === "lost", reason: because }), world);
    return "rejected" in shutdown ? shutdown : { events: [...shutdown.events, released] };
  }),
];
