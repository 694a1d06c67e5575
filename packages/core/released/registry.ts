import * as current from "../src/registry.ts";
import { registryWithOwnWorld } from "./parameters.ts";

export * from "../src/registry.ts";
export const registry = registryWithOwnWorld(current.registry);
