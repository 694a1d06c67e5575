/** The nouns `operation` and `operation-target`. They are in no backup: a restore starts no work on nodes. */
import { reviewEach, type Controller, type Wakeup } from "../../kernel/controller.ts";
import { defineNoun, type Noun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { AdvanceOperation, changedNodesMax } from "./commands.ts";
import { operationBlocked, operationStopped } from "./conditions.ts";
import { operationRules, targetRules } from "./decide.ts";
import { operationEvents, targetEvents } from "./events.ts";
import type { Kind } from "./kind.ts";
import { continueTarget } from "./move-target.ts";
import { readOperation, type Catalog } from "./operation.ts";
import { advance } from "./runner.ts";
import { serveOperations } from "./show.ts";
import { awaitsNode, evolveOperation, evolveTarget, operations, targets } from "./state.ts";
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
    const nodes = changedNodes(world, wakeup, kinds, now);
    const moves = open.filter(
      (stored) => advance({ world, operation: readOperation(world, kinds, stored), now, nodes }).events.length > 0,
    );
    const expired = wakeup.due.filter(
      ({ noun, id }) => noun === operations.name && world.get(operations, id)?.row.ended !== null,
    );
    return [...moves, ...expired].map(({ id }) => AdvanceOperation.of(id, nodes === undefined ? {} : { nodes }));
  },
});

/** The nodes whose target has changed, is due, or has read something that has changed. Undefined if all targets must be evaluated. */
function changedNodes(world: World, wakeup: Wakeup, kinds: readonly Kind[], now: number): readonly string[] | undefined {
  if (wakeup.subscriptions === undefined) return undefined;
  const outdated = reviewEach(world, wakeup, [targets], (id) => {
    const target = world.get(targets, id)?.row;
    if (target === undefined) return [];
    // `advance` skips such a target unless its node is named. This dry run subscribes the target to what its step reads.
    const stored = target.state === "active" && awaitsNode(target) ? world.get(operations, target.operation) : undefined;
    if (stored !== undefined) continueTarget({ world, operation: readOperation(world, kinds, stored), now }, target);
    return [target.node];
  });
  const nodes = new Set(outdated);
  return wakeup.sweep || nodes.size > changedNodesMax ? undefined : [...nodes].toSorted();
}
