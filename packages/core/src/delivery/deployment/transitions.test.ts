import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { releaseOf, rolloutOf } from "../release/testing/releases.ts";
import { DeploymentAdvanced, DeploymentRequested } from "./events.ts";
import { evolveDeployment } from "./state.ts";
import { deploymentTransitions, states, triggers } from "./transitions.ts";

it("a row takes exactly the transitions of the table", () => {
  const context = { at: 1, index: 1, actor: { name: "ops", role: "operator" } } as const;
  const requested = DeploymentRequested.of("web.2", {
    cause: "deploy",
    release: releaseOf(2),
    rollout: rolloutOf(),
    together: [],
  });
  const row = evolveDeployment(undefined, requested, context)!;
  for (const from of states)
    for (const trigger of triggers) {
      const taken = states.filter((state) => {
        try {
          return evolveDeployment(
            { ...row, state: from },
            DeploymentAdvanced.of("web.2", { trigger, state, step: 0, reason: "" }),
            context,
          );
        } catch {
          return false;
        }
      });
      expect(new Set(taken)).toEqual(new Set(deploymentTransitions[from][trigger]));
    }
});

it("docs/internals/delivery.md has the table", () => {
  const page = readFileSync(join(import.meta.dirname, "../../../../../docs/internals/delivery.md"), "utf8");
  const rows = Object.entries(deploymentTransitions).flatMap(([state, exits]) => {
    const byGoal = Map.groupBy(Object.entries(exits), ([, to]) => to.join(" or "));
    const cells = Array.from(byGoal, ([to, all]) => `${all.map(([trigger]) => `\`${trigger}\``).join(", ")} → ${to}`);
    return cells.length === 0 ? [] : [`| ${state} | ${cells.join("; ")} |\n`];
  });
  expect(page).toContain(rows.join(""));
});
