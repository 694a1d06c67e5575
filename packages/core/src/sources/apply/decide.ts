import { reject, type CommandType } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import { byName, type World } from "../../kernel/world.ts";
import { kindNamed } from "../object/kinds.ts";
import { ApplyObjects } from "./commands.ts";
import { planObjects } from "./plan.ts";
import type { Plan } from "./shapes.ts";

/** All changes of a plan are one entry. */
export const applyRule = (registry: () => Registry): CommandType =>
  ApplyObjects.decidedInSteps(function* (world, command, context) {
    const planned = yield* planObjects(registry(), world, command, context);
    if ("rejected" in planned) return planned;
    const { faults, changes, revision } = planned.plan;
    if (faults[0] !== undefined) return reject(faults[0].reason, faults[0].message, faults[0].hint);
    const isAgreed = command.revision === "new" ? addsOnly(world, planned.plan) : revision === command.revision;
    if (changes.length > 0 && !isAgreed)
      return reject(
        "stale",
        `the plan is no longer that of revision ${command.revision}: the cluster or the files have changed`,
        "no object was changed; plan again: aether diff FILE",
      );
    return { events: planned.events };
  });

/** A plan also "adds" a removed workload, which would bring that one's volumes along. So no row may have the name. */
const addsOnly = (world: World, { changes, warnings }: Plan): boolean =>
  warnings.length === 0 &&
  changes.every(
    ({ kind, name, action }) =>
      action === "add" && kindNamed(kind)?.tables.every((table) => world.get(byName(table.name), name) === undefined),
  );
