import type { ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import type { Gatherer } from "./gatherer.ts";

/** One line for each kind. They run in the order of installation. `files` and `debs` are not here: they run last, because the others add to them. */
export const gatherers: Partial<Record<ComponentKind, Gatherer>> = {};
