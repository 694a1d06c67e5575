import { expect, it } from "vitest";
import { idlePorts } from "../../testing/test-agent.ts";
import { Receipts } from "./receipts.ts";

it("an agent remembers nothing of an instance that has left its node", () => {
  const receipts = new Receipts(idlePorts());
  for (const thing of ["placement/old", "placement/new"]) {
    const frame = receipts.next({ generation: 1, index: 1 }, { [thing]: "running" });
    receipts.recorded({ t: "recorded", sequence: frame!.stamp.sequence, things: [thing] });
  }
  expect(receipts.isComplete(1, ["placement/old"])).toBe(false);
  expect(receipts.isComplete(1, ["placement/new"])).toBe(true);
});
