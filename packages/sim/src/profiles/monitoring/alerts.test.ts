import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

const situations = [
  "AlertRaised",
  "AlertResolved",
  "NotificationDelivered",
  "leadersKilled",
  "silentRounds",
  "repeatedKeys",
  "stepsBack",
];

it("runs with alerts break no rule, and meet the situations that the rules are about", { timeout: 600_000 }, async () => {
  const wanted = ["agents.timeSteps", ...situations.map((name) => `alerts.${name}`)];
  expect(await unmetSituations({ alerts: true, forMs: 120_000 }, 1, wanted)).toEqual([]);
});
