import { expect, it } from "vitest";
import { inOrderOfRemoval } from "./scale.ts";

it("a cluster that shrinks gives up drained and lost nodes before sound ones", () => {
  const sound = { duty: "on-duty", contact: "reachable" } as const;
  const order = inOrderOfRemoval([
    { ...sound, name: "n1", contact: "lost" },
    { ...sound, name: "n2", duty: "decommissioned" },
    { ...sound, name: "n3", contact: "suspected" },
    { ...sound, name: "n10" },
  ]);
  expect(order.map(({ name }) => name)).toEqual(["n2", "n1", "n10", "n3"]);
});
