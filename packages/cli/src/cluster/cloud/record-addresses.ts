/** Tells the cluster the public addresses and zones of its machines, so that they are right at once, also where the leader cannot ask the vendor. */
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import { describeMachine } from "@aether/cloud/internal/contract/machine";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { RecordPublicAddress } from "@aether/core/internal/cluster/public-address/commands";
import { levelSupports } from "@aether/core/internal/kernel/features";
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
  for (const machine of machines) {
    const node = machine.labels[labelKeys.node];
    if (node === undefined || !known.has(machine.id)) continue;
    const [address] = machine.publicIps ?? [];
    const ofAddress = address === undefined ? [] : [RecordPublicAddress.of(node, { instance: machine.id, address })];
    const ofZone = levelSupports(featureLevel, "machineLabels") ? describeMachine(node, machine) : [];
    for (const body of [...ofAddress, ...ofZone]) await client.cluster.command(once({ body }));
  }
}
