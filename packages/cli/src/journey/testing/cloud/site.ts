/** The journey's site as its visitor finds it. */
import assert from "node:assert/strict";
import type { JourneyCluster } from "./journey-cluster.ts";

export const visitEveryMs = 1_000;

/** What the operator puts into DNS. A load balancer's address stands there for each entrance, so that a round of visits meets them all. */
export async function listSiteAddresses(cluster: JourneyCluster): Promise<readonly string[]> {
  return (await cluster.awaitEntrances()).map(({ balancerHost, publicHost }) => balancerHost ?? publicHost);
}

export async function expectServed(cluster: JourneyCluster): Promise<void> {
  const { visitor } = cluster.port;
  const addresses = await listSiteAddresses(cluster);
  const hasLoadBalancer = new Set(visitor.entrances).size === 1;
  if (hasLoadBalancer)
    assert.deepEqual(addresses, visitor.entrances, "the load balancer's address has not outlived the machines");
  visitor.entrances = addresses;
  await visitor.untilServed();
  assert.deepEqual(await visitor.missing(), [], "acknowledged notes are lost");
}
