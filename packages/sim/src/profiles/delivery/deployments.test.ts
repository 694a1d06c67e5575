import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

const triggers = [
  "routing-confirmed",
  "stage-passed",
  "stage-failed",
  "promoted",
  "rollback-requested",
  "rolled-back",
  "old-instances-gone",
];
const situations = ["lateProxies", "leadersKilled", "cuts", "ServiceScaled", ...triggers.map((name) => `trigger.${name}`)];

it("runs with deployments break no rule, and meet the situations that the rules are about", { timeout: 600_000 }, async () => {
  const wanted = ["agents.cuts", "agents.kills", ...situations.map((name) => `deployments.${name}`)];
  expect(await unmetSituations({ deployments: true, forMs: 60_000 }, 2, wanted)).toEqual([]);
});
