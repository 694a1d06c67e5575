import { expect, it } from "vitest";
import { unmetSituations } from "../testing/situations.ts";

it("services go on while the members are away", { timeout: 600_000 }, async () => {
  const wanted = ["secondsWithoutLeader", "secondsServedAlone", "startsWithCopiedSecrets", "heldPortsSkipped"];
  const situations = [...wanted.map((name) => `outages.${name}`), "deployments.proxyCrashes"];
  expect(await unmetSituations({ outages: true, forMs: 90_000 }, 1, situations)).toEqual([]);
});

it("a run with everything at once breaks no rule", { timeout: 600_000 }, async () => {
  const situations = ["outages.starts", "deployments.RoutingSet", "workloads.PlacementMade", "alerts.ReceiverSet"];
  expect(await unmetSituations({ everything: true, forMs: 40_000 }, 1, situations)).toEqual([]);
});
