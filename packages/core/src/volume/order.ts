/** A volume as its node's view has it, under "volume/ID". The node deletes data only on `deleted`, and then reports `{deleted: index}`. */
export interface VolumeOrder {
  readonly wanted: "kept" | "deleted";
  /** Of the entry that gave the order. */
  readonly index: number;
  readonly driver: "folder" | "zfs" | "lvm";
  readonly sizeBytes: number;
}

export const volumeId = (workload: string, slot: string, name: string): string => `${workload}.${slot}.${name}`;
