import { expect, it } from "vitest";
import { suitsOutdatedAgent } from "./outdated-agents.ts";

it.each([
  ["operation-target/1.a1", { kind: "agent-upgrade" }, true],
  ["operation-target/2.a1", { kind: "rollout" }, false],
  ["signers/current", {}, true],
  ["placement/db.0.1", { wanted: "ended" }, true],
  ["placement/db.0.1", { wanted: "running" }, false],
  ["volume/db.0.data", {}, false],
])("%s as %j is sent to an outdated agent: %s", (thing, rendered, isSent) => {
  expect(suitsOutdatedAgent(thing, rendered)).toBe(isSent);
});
