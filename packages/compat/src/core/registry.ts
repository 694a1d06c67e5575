import * as current from "@aether/core/internal/registry";
import { registryWithOwnWorld } from "./parameters.ts";

export * from "@aether/core/internal/registry";
export const registry = registryWithOwnWorld(current.registry);
