import type { Role } from "@aether/raft/internal/types";
import { expect, it } from "vitest";
import { watchSteadiness } from "./outage.ts";

it("an election does not end a member's steady time, and its start or an outage does", () => {
  let now = 0;
  let changed = (): void => undefined;
  const store = { role: { leader: 0 } as Role, onRoleChanged: (f: () => void) => ((changed = f), () => undefined) };
  const steadyMs = watchSteadiness(store, () => now);
  function steadyAfter(leader: number, ms: number): number {
    store.role = { leader } as Role;
    changed();
    now += ms;
    return steadyMs();
  }
  const story = [
    [0, 5_000],
    [1, 60_000],
    [0, 2_000],
    [2, 1_000],
    [0, 30_000],
    [2, 1_000],
  ] as const;
  expect(story.map(([leader, ms]) => steadyAfter(leader, ms))).toEqual([0, 60_000, 0, 63_000, 0, 1_000]);
});
