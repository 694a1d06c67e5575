import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

const situations = [
  "arrivals.byGrant",
  "arrivals.ofEntrances",
  "arrivals.relayed",
  "routerFaults",
  "exiles.faulty",
  "NetworkAddressMoved",
  "NetworkKeysOrdered",
  "NetworkNodeRemoved",
  "NetworkAddressAged",
];

it(
  "runs with the private network break no rule, and meet the situations that the rules are about",
  { timeout: 600_000 },
  async () => {
    const wanted = situations.map((name) => `privateNetwork.${name}`);
    expect(await unmetSituations({ network: true }, 4, wanted)).toEqual([]);
  },
);
