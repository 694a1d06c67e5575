import * as events from "../events.ts";

const id = "db.0.data";

export const samples = [
  events.VolumeBound.of(id, { node: "a1", driver: "folder", sizeBytes: 2 ** 30, tenant: null }),
  events.VolumeUsed.of(id, {}),
  events.VolumeDeletionOrdered.of(id, {}),
  events.VolumeDeleted.of(id, {}),
  events.VolumeReleased.of(id, {}),
];
