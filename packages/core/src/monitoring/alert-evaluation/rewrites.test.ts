import { expect, it } from "vitest";
import { nodeFacts } from "../../sites/facts/state.ts";
import { showFiring } from "../alert/show.ts";
import { AlertBench, minutes } from "./testing/alert-bench.ts";

it("an alert names another cause within a minute, and another figure only after ten", () => {
  const bench = new AlertBench();
  let sequence = 0;
  const receipt = (type: string, state: object) => {
    const command = { type, id: "a1", stamp: { epoch: { generation: 1, index: 1 }, boot: "b", sequence: ++sequence }, state };
    bench.do(command, { name: "a1", role: "agent" });
  };
  bench.join(["a1"]);
  receipt("ReportAgent", { version: "0.9.0", level: 9, running: 0, strays: [], refused: [], obeys: null, hasFacts: true });
  bench.do({ type: "ReviewNodeFacts", id: "a1" }, { name: "n1", role: "member" });
  const summaryAfter = (waitMs: number, name: string, state: string) => {
    const facts = { bonds: [], drbd: [], tools: [{ name, state, health: "failed", why: "" }] };
    receipt("ReportNodeFacts", { contact: bench.world.get(nodeFacts, "a1")?.row.contact, facts });
    bench.wait(waitMs);
    return showFiring(bench.world).find(({ id }) => id === "tool-unhealthy:a1")?.summary;
  };
  expect(summaryAfter(minutes(2), "tool1", "Failed")).toBe("on a1, tool1 is in the state Failed");
  expect(summaryAfter(10_000, "tool2", "Failed")).toBe("on a1, tool2 is in the state Failed");
  expect(summaryAfter(70_000, "tool2", "500")).toBe("on a1, tool2 is in the state 500");
  expect(summaryAfter(minutes(9), "tool2", "503")).toBe("on a1, tool2 is in the state 500");
  expect(summaryAfter(minutes(1), "tool2", "503")).toBe("on a1, tool2 is in the state 503");
});
