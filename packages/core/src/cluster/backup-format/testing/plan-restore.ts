import type { Registry } from "../../../kernel/registry.ts";
import type { World } from "../../../kernel/world.ts";
import { planSteps, type Plan, type Chosen } from "../plan.ts";
import type { WantedThing } from "../thing-files.ts";

/** Nouns in the registry's order, things by id. Nouns without a codec are not looked at. */
export function planRestore(registry: Registry, world: World, wanted: Iterable<WantedThing>, chosen: Chosen): Plan {
  const steps = planSteps(registry, world, wanted, chosen);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
