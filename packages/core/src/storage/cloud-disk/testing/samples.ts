import * as events from "../events.ts";

const id = "disk-3f9a01c2";
const round = { generation: 1, index: 88 };
const made = { ref: "vol-0a1b", zone: "eu-west-1a", kind: "gp3", sizeGiB: 10, uuid: "6f1c2d3e-4a5b-4c6d-8e7f-901a2b3c4d5e" };

export const samples = [
  events.CloudDiskOrdered.of(id, { owner: "shop", node: "n1", sizeGiB: 10 }),
  events.CloudDiskMade.of(id, made),
  events.CloudDiskAttachOrdered.of(id, { node: "n1", incarnation: 5, machine: "i-0c2d", generation: 1 }),
  events.CloudDiskCallFailed.of(id, { fault: "server is locked" }),
  events.CloudDiskAttached.of(id, { devices: ["/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol0a1b"] }),
  events.CloudDiskFormatted.of(id, { generation: 1 }),
  events.CloudDiskReported.of(id, {
    stamp: { epoch: round, boot: "boot", sequence: 3 },
    state: { round, state: "mounted", usage: { usedBytes: 2 ** 33, totalBytes: 10 * 2 ** 30, isEmpty: false }, fault: null },
  }),
  events.CloudDiskGrowOrdered.of(id, { sizeGiB: 15 }),
  events.CloudDiskGrown.of(id, { sizeGiB: 15 }),
  events.CloudDiskMoveDelayed.of(id, { why: "no other node is in the zone eu-west-1a" }),
  events.CloudDiskMovePlanned.of(id, { node: "a1" }),
  events.CloudDiskAssigned.of(id, { node: "a1" }),
  events.CloudDiskReleaseOrdered.of(id, { generation: 1 }),
  events.CloudDiskDetachOrdered.of(id, {}),
  events.CloudDiskDetached.of(id, {}),
  events.CloudDiskLost.of(id, {}),
  events.CloudDiskDeletionOrdered.of(id, {}),
  events.CloudDiskDeleted.of(id, {}),
  events.CloudDiskAdopted.of(id, { ...made, owner: "shop" }),
];
