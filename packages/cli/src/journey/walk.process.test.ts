/** Short episodes of the operator's walk. See docs/internals/testing/walk.md. */
import { it } from "vitest";
import { builtCommand } from "../testing/built-command.ts";
import { expectCleanEpisode } from "./testing/walk/expect-clean.ts";
import { openLocalSite, walkObstacle } from "./testing/walk/site.ts";

for (const name of ["releases", "data"] as const)
  it.skipIf(walkObstacle() !== null).concurrent(`the walk through ${name} finds no fault`, { timeout: 600_000 }, (context) =>
    expectCleanEpisode(context, () => openLocalSite(builtCommand), name),
  );

// A third cluster beside the two above would need a third core.
it.skipIf(walkObstacle() !== null)("the walk through renames and purges finds no fault", { timeout: 600_000 }, (context) =>
  expectCleanEpisode(context, () => openLocalSite(builtCommand), "names"),
);
