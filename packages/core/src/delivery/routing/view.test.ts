import { expect, it } from "vitest";
import type { World } from "../../kernel/world.ts";
import { registry } from "../../registry.ts";
import { routings } from "./state.ts";

// An agent sends a recorded state again only when its thing changes.
it("renders a routing that was made anew differently, also at the same revision", () => {
  const { view } = registry.nouns.find(({ name }) => name === routings.name)!;
  const rendered = (created: number) =>
    view!.render({ routing: { routes: [], sides: [] }, revision: 3, created }, 8, {} as World);
  expect(rendered(181)).not.toEqual(rendered(31));
});
