import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

it("services go on while the members are away", { timeout: 600_000 }, async () => {
  const wanted = ["secondsWithoutLeader", "secondsServedAlone", "startsWithCopiedSecrets", "heldPortsSkipped"];
  const situations = [...wanted.map((name) => `outages.${name}`), "deployments.proxyCrashes"];
  expect(await unmetSituations({ outages: true, forMs: 90_000 }, 1, situations)).toEqual([]);
});

it("a run with everything at once breaks no rule", { timeout: 600_000 }, async () => {
  const work = ["outages.starts", "deployments.RoutingSet", "workloads.PlacementMade", "alerts.NotificationDelivered"];
  const situations = [...work, "machines.MachineActivated", "backups.backups", "restorers.restored"];
  expect(await unmetSituations({ everything: true, short: true }, 1, situations)).toEqual([]);
});
