import * as events from "../events.ts";
import * as drbd from "../../drbd/events.ts";

const id = "db.0.data";
const limits = { bytesPerSecond: 2 ** 25, maxLatencyMs: 50 };
const stamp = { epoch: { generation: 1, index: 90 }, boot: "b1", sequence: 4 };
const links = [{ node: "a2", state: "syncing", percent: 40 }] as const;

export const samples = [
  events.VolumeBound.of(id, { node: "a1", driver: "folder", sizeBytes: 2 ** 30, tenant: null }),
  events.VolumeLocated.of(id, { location: "files:/export", options: "vers=4.2" }),
  events.VolumeAdopted.of(id, { workload: "postgres" }),
  events.VolumeGrown.of(id, { sizeBytes: 2 ** 31 }),
  events.VolumeReadersChanged.of(id, { readers: ["report"] }),
  events.VolumeReclaimed.of(id, { node: "a2", epoch: { generation: 1, index: 90 } }),
  events.VolumeUsed.of(id, {}),
  events.VolumePathsRecorded.of(id, { path: "/run/aether-instance/volume-data", folder: "/run/aether-instance/work" }),
  events.VolumeMoved.of(id, { node: "a3" }),
  events.VolumeReplicaAssigned.of(id, { node: "a2", incarnation: 7 }),
  events.VolumeCopyFailed.of(id, { fault: "a2 does not answer" }),
  events.VolumeCopied.of(id, { asOf: 1_800_000_000_000, bytes: 4_096, source: 5 }),
  events.VolumePromotionOrdered.of(id, { lossMs: 42_000, generation: 1 }),
  events.VolumePromoted.of(id, {}),
  events.VolumePromotionAbandoned.of(id, { fault: null }),
  events.VolumeLeftoversReported.of(id, { node: "a3", folders: ["/var/lib/aether-agent/volumes/db.0.data@replica"] }),
  events.VolumeReplicaDropped.of(id, { unwanted: false }),
  events.VolumeRestored.of(id, { node: "a1" }),
  events.VolumeDeletionOrdered.of(id, {}),
  events.VolumeKeptFor.of(id, { application: "shop" }),
  events.VolumeDeleted.of(id, {}),
  events.VolumeReleased.of(id, {}),
  events.VolumeMigrated.of(id, { node: "a2" }),
  events.VolumeCreated.of("scratch", { driver: "folder", sizeBytes: 2 ** 30, tenant: null, requestedNode: "a1" }),
  events.VolumeOriginSet.of("scratch", { volume: "seed", snapshot: "before", blank: false }),
  events.VolumeGrowOrdered.of("scratch", { sizeBytes: 2 ** 31 }),
  events.VolumeAttachOrdered.of("scratch", { instance: "db.0" }),
  events.VolumeDelayed.of("scratch", { why: "a1 does not answer" }),
  events.VolumeDetachOrdered.of("scratch", {}),
  events.VolumeDisowned.of("scratch", {}),
  events.VolumeAttachRefused.of("scratch", { why: "db.0 cannot take it: a1: zfs is not installed" }),
  events.VolumeReopened.of("scratch", { migration: "3e8b51d4" }),
  events.VolumeRebound.of(id, { storage: { driver: "zfs" } }),
  drbd.DrbdConfigured.of(id, { incarnation: 5, address: "10.0.0.1", port: 17_000, limits }),
  drbd.DrbdCopyAdded.of(id, { node: "a2", incarnation: 7, address: "10.0.0.2", slot: 1, limits }),
  drbd.DrbdCopyMarked.of(id, { node: "a2", state: "outdated" }),
  drbd.DrbdCopyReaddressed.of(id, { node: "a2", address: "fd00::2" }),
  drbd.DrbdCopyReported.of(id, {
    node: "a1",
    stamp,
    state: { index: 88, isPrimary: true, needsToBeAlone: false, disk: "usable", type: "folder", links, fault: null },
  }),
  drbd.DrbdVerificationOrdered.of(id, { node: "a2" }),
  drbd.DrbdCopyAdopted.of(id, { node: "a2" }),
  drbd.DrbdSecondPrimaryChanged.of(id, { node: "a2" }),
  drbd.DrbdHandoverOrdered.of(id, { to: "a2", isChosen: false }),
  drbd.DrbdHandoverAbandoned.of(id, {}),
  drbd.DrbdPromoted.of(id, { node: "a2", generation: 1, isForced: false }),
  drbd.DrbdCopyRemoved.of(id, { node: "a1" }),
];
