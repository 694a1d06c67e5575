/** Up to 0.2.0 it took any event, and a world without indexes. */
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import * as current from "@aether/core/internal/cluster/restoration/expand";
import { asWorld, type OwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/restoration/expand";
export const expandRestoration = (event: DomainEvent, world: OwnWorld) =>
  current.expandRestoration(event as never, asWorld(world));
