/** The agents a1 and a2 at a vendor's fake, with the real rules and calls for cloud disks. The agents' answers are played. */
import type { Disks } from "@aether/cloud/internal/contract/disks";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { BeginGeneration } from "@aether/core/internal/cluster/generation/commands";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { ReportCloudDisk, ReviewCloudDisk } from "@aether/core/internal/storage/cloud-disk/commands";
import { CloudDiskAssigned, CloudDiskOrdered } from "@aether/core/internal/storage/cloud-disk/events";
import { locationOfDisk, type CloudDiskReport } from "@aether/core/internal/storage/cloud-disk/order";
import { cloudDisks } from "@aether/core/internal/storage/cloud-disk/state";
import { VolumeBound, VolumeLocated } from "@aether/core/internal/storage/volume/events";
import { ask } from "../../../cluster/provider/ask.ts";
import { DiskCalls } from "../disk-calls.ts";
import { cluster, type Vendor } from "./fleet-world.ts";
import { servedFleet } from "./served-fleet.ts";
import { settle } from "./vendors.ts";

export const disk = "disk-0001";
export const volume = "db.0.data";

/** `wrap` changes what the leader's calls do. */
export async function diskFleet(vendor: Vendor, zone: string, wrap: (disks: Disks) => Disks = (disks) => disks) {
  const { fleet, leader: first, write } = await servedFleet(vendor, [zone]);
  fleet.submitAs(BeginGeneration.of(generationId, {}));
  fleet.submitAs({ type: "ScaleAgents", id: cluster.name, count: 2 });
  await settle(fleet, first, 20);
  fleet.joinAgent("a2");
  await settle(fleet, first, 2);
  await first.stop();

  const { world } = fleet;
  const disksOf = ({ disks } = vendor.client()): Disks => disks ?? fail("the provider has no disks");
  fleet.listTasks = (client) => {
    const calls = new DiskCalls({ cluster, world, disks: wrap(disksOf(client)), compute: client.compute, now: vendor.clock.now });
    return () => calls.listTasks();
  };
  let leader = fleet.executor(1);
  let sequence = 0;

  const guests = {
    /** The nodes that answer nothing. */
    silent: new Set<string>(),
    lacksDevice: false,
    usage: { usedBytes: 2 ** 20, totalBytes: 10 * 2 ** 30, isEmpty: false },
    /** Each order that a node has carried out, as "NODE STEP". */
    steps: new Array<string>(),
  };

  function answer(id: string): void {
    const row = world.get(cloudDisks, id)?.row;
    const attachment = row?.attachment;
    if (row === undefined || attachment == null || guests.silent.has(attachment.node)) return;
    if (attachment.phase !== "attached" && attachment.phase !== "releasing") return;
    const { node, round } = attachment;
    let state: CloudDiskReport["state"] = row.isFormatted ? "mounted" : "formatted";
    if (guests.lacksDevice) state = "missing";
    if (attachment.phase === "releasing") state = "released";
    const report = { round, state, fault: null, ...(state === "mounted" && { usage: guests.usage }) };
    const stamp = { epoch: round, boot: "first", sequence: ++sequence };
    fleet.submitAs(ReportCloudDisk.of(id, { stamp, state: report }), { role: "agent", name: node });
    if (guests.steps.at(-1) !== `${node} ${state}`) guests.steps.push(`${node} ${state}`);
  }

  const listed = async () => {
    const asked = await ask(disksOf().list(clusterLabels(cluster.name)), new AbortController().signal);
    return asked.ok ? asked.value : fail(asked.error.message);
  };

  return {
    fleet,
    guests,
    write,
    listed,
    disks: disksOf(),
    row: (id = disk) => world.get(cloudDisks, id)?.row,
    machineOf: (node: string): string => fleet.rowOf(node)?.id ?? fail(`${node} has no machine`),
    order: (id = disk, volumeId = volume): void =>
      write(
        CloudDiskOrdered.of(id, { owner: "shop", node: "a1", sizeGiB: 10 }),
        VolumeBound.of(volumeId, { node: "a1", driver: "cloud", sizeBytes: 0, tenant: null }),
        VolumeLocated.of(volumeId, { location: locationOfDisk(id) }),
      ),
    assign: (node: string): void => write(CloudDiskAssigned.of(disk, { node })),
    changeLeader: async (): Promise<void> => {
      await leader.stop();
      fleet.term += 1;
      leader = fleet.executor(1);
    },
    /** A call that waits for the vendor moves the clock too. */
    pass: async (seconds: number, until: () => boolean = () => false): Promise<void> => {
      for (let second = 0; second < seconds && !until(); second++) {
        await leader.poll();
        await leader.idle();
        for (const { id } of [...world.all(cloudDisks)]) {
          answer(id);
          fleet.submitAs(ReviewCloudDisk.of(id, {}));
        }
        vendor.clock.advance(1_000);
      }
    },
  };
}

function fail(why: string): never {
  throw new Error(why);
}
