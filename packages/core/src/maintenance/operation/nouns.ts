/** The nouns `operation` and `operation-target`. They are in no backup: a restore starts no work on nodes. */
import { agents } from "../../cluster/agent/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import { powers } from "../../fencing/power/state.ts";
import type { Controller, Wakeup } from "../../kernel/controller.ts";
import { defineNoun, type Noun } from "../../kernel/noun.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { AdvanceOperation, changedNodesMax } from "./commands.ts";
import { operationBlocked, operationStopped } from "./conditions.ts";
import { operationRules, targetRules } from "./decide.ts";
import { operationEvents, targetEvents } from "./events.ts";
import { readOperation, type Catalog } from "./operation.ts";
import { advance } from "./runner.ts";
import { serveOperations } from "./show.ts";
import { evolveOperation, evolveTarget, operations, targets } from "./state.ts";
import { targetView } from "./view.ts";

export const operationNouns = (catalog: Catalog): readonly Noun[] => [
  defineNoun({
    ...operations,
    events: operationEvents,
    commands: [...operationRules(catalog), ...catalog.kinds.flatMap(({ rules = [] }) => rules)],
    evolve: evolveOperation,
    controller: operationController(catalog),
    routes: [serveOperations(catalog)],
    conditions: [operationStopped, operationBlocked(catalog)],
  }),
  defineNoun({
    ...targets,
    events: targetEvents,
    commands: targetRules(catalog),
    evolve: evolveTarget,
    view: targetView(catalog.kinds),
  }),
];

const operationController = ({ kinds }: Catalog): Controller => ({
  name: "operations",
  reconcile(world, wakeup, now) {
    const open = world.by(operations, "is", "open");
    const nodes = open.length === 0 ? undefined : changedNodes(wakeup);
    const moves = open.filter(
      (stored) => advance({ world, operation: readOperation(world, kinds, stored), now, nodes }).events.length > 0,
    );
    const expired = wakeup.due.filter(
      ({ noun, id }) => noun === operations.name && world.get(operations, id)?.row.ended !== null,
    );
    return [...moves, ...expired].map(({ id }) => AdvanceOperation.of(id, nodes === undefined ? {} : { nodes }));
  },
});

/** A target that waits for its node's receipt (`awaitsNode`) does not depend on these nouns. */
const unread = [workloads.name, placements.name, fences.name, powers.name];

/** The nodes whose agent or target has changed or is due. Undefined if all targets must be evaluated, as after a change of another noun. */
function changedNodes({ changed, due, sweep }: Wakeup): readonly string[] | undefined {
  const nodes = new Set<string>();
  for (const thing of [...changed, ...due.flatMap(({ noun, id }) => (noun === targets.name ? `${noun}/${id}` : []))]) {
    const noun = thing.slice(0, thing.indexOf("/"));
    if (noun === agents.name || noun === targets.name) nodes.add(thing.slice(thing.lastIndexOf("/") + 1));
    else if (!unread.includes(noun)) return undefined;
  }
  return sweep || nodes.size > changedNodesMax ? undefined : [...nodes].toSorted();
}
