/** Up to 0.2.0 it took any event, and a world without indexes. */
import type { DomainEvent } from "../../src/kernel/event.ts";
import * as current from "../../src/restoration/expand.ts";
import { asWorld, type OwnWorld } from "../parameters.ts";

export * from "../../src/restoration/expand.ts";
export const expandRestoration = (event: DomainEvent, world: OwnWorld) =>
  current.expandRestoration(event as never, asWorld(world));
