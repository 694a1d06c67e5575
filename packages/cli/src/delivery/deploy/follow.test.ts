import { expect, it } from "vitest";
import { countPollsBeforeNote } from "./follow.ts";

it("a wait for another instance is called stuck later than one for a node", () => {
  const forNode = countPollsBeforeNote({ reason: "0 of 1 ready; it waits for a node: memory" });
  expect(countPollsBeforeNote({ reason: "0 of 1 ready; exporter.0: it waits for the network of db" })).toBeGreaterThan(forNode);
});
