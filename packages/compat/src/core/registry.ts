import * as current from "@aether/core/internal/registry";
import { registryWithOwnWorld } from "./parameters.ts";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { withWatchingController } from "../watches.ts";

export * from "@aether/core/internal/registry";
export const registry = registryWithOwnWorld(makeRegistry(current.registry.nouns.map(withWatchingController)));
