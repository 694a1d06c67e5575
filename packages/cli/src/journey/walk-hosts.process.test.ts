/** Short episodes of the operator's walk on the hosts lab, with containers. See docs/internals/testing/walk.md. */
import { it } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { builtCommand } from "../testing/built-command.ts";
import { notesObstacle } from "./testing/notes-project.ts";
import { expectCleanEpisode } from "./testing/walk/expect-clean.ts";
import { openHostsSite, walkObstacle } from "./testing/walk/site.ts";

const obstacle = walkObstacle() ?? notesObstacle() ?? labObstacle();

it.skipIf(obstacle !== null).for(["containers", "replacements"] as const)(
  "the walk on hosts through %s finds no fault",
  { timeout: 1_500_000 },
  (walk, context) => expectCleanEpisode(context, () => openHostsSite(builtCommand), walk),
);
