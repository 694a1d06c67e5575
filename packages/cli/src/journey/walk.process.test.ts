/** Short episodes of the operator's walk. See docs/internals/testing/walk.md. */
import { it } from "vitest";
import { builtCommand } from "../testing/built-command.ts";
import { expectCleanEpisode } from "./testing/walk/expect-clean.ts";
import { openLocalSite, walkObstacle } from "./testing/walk/site.ts";

const plans = [
  { seed: 1, length: 8 },
  { seed: 11, length: 6 },
];

for (const plan of plans)
  it.skipIf(walkObstacle() !== null).concurrent(`the walk of seed ${plan.seed} finds no fault`, { timeout: 600_000 }, (context) =>
    expectCleanEpisode(context, () => openLocalSite(builtCommand), plan),
  );
