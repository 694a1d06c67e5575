/** Records what only the vendor knows of the cluster's machines: their public addresses, their zones, and which are spot machines. */
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import { describeMachine } from "@aether/cloud/internal/contract/machine";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { supports } from "@aether/core/internal/cluster/cluster/state";
import { RecordPublicAddress } from "@aether/core/internal/cluster/public-address/commands";
import { publicAddresses } from "@aether/core/internal/cluster/public-address/state";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import type { World } from "@aether/core/internal/kernel/world";
import { ask } from "../../cluster/provider/ask.ts";
import { later, nothing, toCondition } from "./calls.ts";
import type { PeriodicTask } from "./executor.ts";

export interface PublicAddressParts {
  readonly cluster: string;
  readonly world: World;
  readonly compute: Pick<CloudProvider["compute"], "list">;
  readonly now: () => number;
}

const pollEveryMs = 600_000;
/** Many machines that join at once cost one list in this time. */
const listGapMs = 5_000;

export function publicAddressScan({ cluster, world, compute, now }: PublicAddressParts): PeriodicTask {
  let listedAt = 0;
  let listedFor = "";
  const work = async (signal: AbortSignal) => {
    const boots = describeBoots(world);
    const asked = await ask(compute.list(clusterLabels(cluster)), signal);
    if (!asked.ok) return later(toCondition(asked.error));
    listedAt = now();
    listedFor = boots;
    return {
      ...nothing,
      receipts: asked.value.flatMap((instance) => [...recordIfNew(world, instance), ...describeIfNew(world, instance)]),
    };
  };
  const nextAt = (): number => listedAt + (describeBoots(world) === listedFor ? pollEveryMs : listGapMs);
  return { name: "public addresses", nextAt, due: () => (now() >= nextAt() ? work : null) };
}

/** A text that changes when an address may have: a machine has joined, or an entrance's machine has booted again. Also when zones can be recorded. */
function describeBoots(world: World): string {
  const boots = [...world.all(entrances)].map(({ row }) => row.report?.stamp.boot);
  return JSON.stringify([world.countBy(cloudInstances, "state", "enrolled"), boots, supports(world, "machineLabels")]);
}

function recordIfNew(world: World, { id, labels, publicIps = [] }: Instance) {
  const node = labels[labelKeys.node] ?? "";
  const [address] = publicIps;
  if (address === undefined || world.get(cloudInstances, node)?.row.id !== id) return [];
  const known = world.get(publicAddresses, node)?.row;
  return known?.instance === id && known.address === address ? [] : [RecordPublicAddress.of(node, { instance: id, address })];
}

function describeIfNew(world: World, instance: Instance) {
  const row = world.get(cloudInstances, instance.labels[labelKeys.node] ?? "")?.row;
  const isNew = row?.id === instance.id && row.spot === undefined && supports(world, "machineLabels");
  return isNew ? describeMachine(row.node, instance) : [];
}
