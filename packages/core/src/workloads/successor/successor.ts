/** The noun `successor` (docs/internals/workloads.md). The scheduler chooses and releases successors. */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { nothing, reject } from "../../kernel/command.ts";
import { levelSupports } from "../../kernel/features.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { isNewer, type NounView } from "../../kernel/view.ts";
import { ReportSuccessor } from "./commands.ts";
import { successorEvents, SuccessorReported } from "./events.ts";
import { evolveSuccessor, successors, type SuccessorRow } from "./state.ts";
import { successorsInView, type LoadOrder } from "./view-key.ts";
import { workloadOf } from "../placement/state.ts";
import { listCheckedMounts } from "../spec/required-volumes.ts";
import { mayOpenDatabase } from "../spec/database-server.ts";
import { templateAt, workloads } from "../workload/state.ts";

const report = ReportSuccessor.decidedBy((world, { id, stamp, state }, { actor }) => {
  const row = world.get(successors, id)?.row;
  // The order has been released or replaced while the receipt was under way.
  if (row?.chosen.index !== state.index) return nothing;
  if (row.node !== actor.name) return reject("forbidden", `agent ${actor.name} is not to load ${id}`);
  if (!isNewer(stamp, row.report?.stamp)) return reject("stale", `successor ${id} has a newer receipt`);
  if (row.report?.fault === state.fault) return nothing;
  const isFinal = state.isFinal === true && supports(world, "databases");
  return { events: [SuccessorReported.of(id, { stamp, fault: state.fault, ...(isFinal && { isFinal }) })] };
});

const view: NounView<SuccessorRow, LoadOrder> = {
  key: successorsInView,
  to: { index: "node" },
  render({ replaces, revision, node, incarnation, inputs, chosen, tenant = null }, level, world) {
    if (inputs === undefined) return undefined;
    if (world.get(agents, node)?.row.incarnation !== incarnation) return undefined;
    const workload = world.get(workloads, workloadOf(replaces))?.row;
    const template = workload && templateAt(workload, revision);
    const mounted = template && levelSupports(level, "requiredVolumes") ? listCheckedMounts(template) : undefined;
    const release = template && mayOpenDatabase(template) && levelSupports(level, "databases") && { replaces, template };
    return { ...inputs, ...(mounted && { mounted }), ...(release && { release }), index: chosen.index, tenant };
  },
  receipt: ReportSuccessor.type,
};

export const successor = defineNoun({
  ...successors,
  events: successorEvents,
  commands: [report],
  evolve: evolveSuccessor,
  view,
});
