/** Keeps a `node-system` row for each node that a host deployment selects, and takes its agent's reports. */
import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer, type NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { AssignNodeSystems, ReportNodeSystem } from "./commands.ts";
import { deploymentChooser, resolveSystem } from "./desired-system.ts";
import { NodeSystemAssigned, NodeSystemReleased, NodeSystemReported } from "./events.ts";
import type { NodeSystemView } from "./protocol.ts";
import { nodeSystems, type NodeSystemRow } from "./state.ts";
import { systemsInView } from "./view-key.ts";

export const nodeSystemRules = [
  AssignNodeSystems.decidedBy((world, { nodes }) => ({ events: assign(world, new Set(nodes)) })),
  ReportNodeSystem.decidedBy((world, { id, stamp, state }, { actor }) => {
    if (actor.name !== id) return reject("forbidden", `agent ${actor.name} may not act for node ${id}`);
    const row = world.get(nodeSystems, id)?.row;
    if (row === undefined || row.incarnation !== world.get(agents, id)?.row.incarnation) return nothing;
    const { stamp: before, ...known } = row.report ?? {};
    return isNewer(stamp, before) && !isSameJson(known, state)
      ? { events: [NodeSystemReported.of(id, { stamp, report: state })] }
      : nothing;
  }),
];

export const nodeSystemView: NounView<NodeSystemRow, NodeSystemView> = {
  key: systemsInView,
  to: "self",
  follows: hostDeployments.name,
  render({ deployment }, _level, world): NodeSystemView | undefined {
    const system = world.get(hostDeployments, deployment)?.row.system;
    return system && { desired: resolveSystem(world, system) };
  },
  receipt: ReportNodeSystem.type,
};

/** The nodes whose `node-system` row does not match the deployments' selection. Without `nodes`, all nodes are checked. */
export function findUnassigned(world: World, nodes?: Iterable<string>): readonly string[] {
  if (world.count(hostDeployments) === 0 && world.count(nodeSystems) === 0) return [];
  const all = nodes ?? [...world.all(agents), ...world.all(nodeSystems)].map(({ id }) => id).toSorted();
  return assign(world, new Set(all)).map(({ id }) => id);
}

function assign(world: World, nodes: ReadonlySet<string>): readonly DomainEvent[] {
  const choose = deploymentChooser(world);
  return [...nodes].flatMap((node): readonly DomainEvent[] => {
    const row = world.get(nodeSystems, node)?.row;
    const deployment = choose(node);
    const incarnation = world.get(agents, node)?.row.incarnation ?? 0;
    // A trial goes on to its end, and needs the row.
    if (row?.incarnation === incarnation && (row.deployment === deployment || row.trialUntil !== null)) return [];
    if (deployment !== undefined) return [NodeSystemAssigned.of(node, { deployment, incarnation })];
    return row === undefined ? [] : [NodeSystemReleased.of(node, {})];
  });
}
