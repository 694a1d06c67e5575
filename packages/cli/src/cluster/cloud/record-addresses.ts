/** Tells the cluster the public addresses of its machines, so that they are right at once, also where the leader cannot ask the vendor. */
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { RecordPublicAddress } from "@aether/core/internal/cluster/public-address/commands";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Journal } from "../../base/home/journal.ts";
import { ownLabels, provider } from "../../base/provider/provider-call.ts";

export async function recordPublicAddresses(api: Api, cloud: CloudProvider, journal: Journal): Promise<void> {
  const client = clientOf(api);
  const { featureLevel } = await client.cluster.get();
  if (isBelowFloor(featureLevel)) return;
  const { instances } = await client.instances.list();
  const known = new Set(instances.map(({ id }) => id));
  const machines = await provider(cloud.compute.list(ownLabels(journal)));
  for (const { id, labels, publicIps = [] } of machines) {
    const node = labels[labelKeys.node];
    const [address] = publicIps;
    if (node === undefined || address === undefined || !known.has(id)) continue;
    await client.cluster.command(once({ body: RecordPublicAddress.of(node, { instance: id, address }) }));
  }
}
