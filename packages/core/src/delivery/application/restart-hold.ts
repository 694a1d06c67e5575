/**
 * Decides when the entrances hold a service's requests, because its last instance restarts, is replaced or moves.
 *
 * 1. One revision of the routing takes the instance out and begins the hold, so that no entrance answers 503 in between.
 * 2. The instance goes down when the entrances have confirmed that revision and drained it, or after `heldDrainMs`.
 * 3. The hold ends when an instance serves, when the service is stopped, or after `holdMsMax`.
 *
 * Only a planned take-down begins a hold, so the visitors of a service that has failed get their answer at once.
 */
import type { World } from "../../kernel/world.ts";
import { holdMsMax } from "../routing/bounds.ts";
import { planTrafficSplit } from "../routing/plan.ts";
import type { Routing } from "../routing/spec.ts";
import { routings } from "../routing/state.ts";
import type { Side } from "./sides.ts";

/** Visitors wait meanwhile, so a websocket, a long request or a silent entrance must not put the restart off for longer. */
export const heldDrainMs = 5_000;

interface Situation {
  readonly world: World;
  readonly service: string;
  readonly running: readonly Side[];
  /** Whether the scheduler waits to take down the last ready instance. */
  readonly isRestarting: boolean;
  readonly now: number;
  readonly isDue: (at: number) => boolean;
}

export function withHold(wanted: Routing, { world, service, running, isRestarting, now, isDue }: Situation): Routing {
  const stored = world.get(routings, service)?.row.routing;
  const isStopped = running.every(({ size }) => size === 0);
  if (stored === undefined || isStopped || hasInstance(wanted)) return wanted;
  if (isRestarting && hasInstance(stored)) return { ...wanted, heldSince: now };
  const { heldSince } = stored;
  return heldSince === undefined || isDue(heldSince + holdMsMax) ? wanted : { ...wanted, heldSince };
}

const hasInstance = (routing: Routing): boolean => planTrafficSplit(routing).shares.length > 0;
