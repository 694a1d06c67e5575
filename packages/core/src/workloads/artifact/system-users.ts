import type { World } from "../../kernel/world.ts";
import { rollouts, nodeSystems, pins } from "../../maintenance/rollout/state.ts";

/**
 * Names the first user of an image, such as "node box1": a rollout that brings it, a pin, or a node that runs it or keeps it as its way
 * back.
 */
export const findSystemUser = (world: World, digest: string): string | undefined =>
  [
    ...world.by(rollouts, "artifact", digest).map(({ id }) => `the rollout of ${id}`),
    ...world.by(pins, "artifact", digest).map(({ id }) => `the pin of node ${id}`),
    ...world
      .by(nodeSystems, "artifact", digest)
      .map(({ id, row }) => `${row.report?.running?.id === digest ? "" : "the way back of "}node ${id}`),
  ][0];
