import { reject, type CommandType } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import { ApplyObjects } from "./commands.ts";
import { planObjects } from "./plan.ts";

/** All changes of a plan are one entry. */
export const applyRule = (registry: Registry): CommandType =>
  ApplyObjects.decidedBy((world, command, context) => {
    const planned = planObjects(registry, world, command, context);
    if ("rejected" in planned) return planned;
    const { faults, changes, revision } = planned.plan;
    if (faults[0] !== undefined) return reject(faults[0].reason, faults[0].message, faults[0].hint);
    if (changes.length > 0 && revision !== command.revision)
      return reject(
        "stale",
        `the plan is no longer that of revision ${command.revision}: the cluster or the files have changed`,
        "no object was changed; plan again: aether diff FILE",
      );
    return { events: planned.events };
  });
