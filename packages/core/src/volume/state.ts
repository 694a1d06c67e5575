/** A volume: data of one instance on one node. It outlives placements, and holds its size in the node's ledger. */
import { foreignEvent, type EventContext } from "../kernel/event.ts";
import type { Stored, Table, World } from "../kernel/world.ts";
import type { Binding, VolumeEvent } from "./events.ts";
import { volumeId, type VolumeOrder } from "./order.ts";

export interface VolumeRow extends Binding, Pick<VolumeOrder, "wanted" | "index"> {
  readonly used: boolean;
}

const disk = ({ sizeBytes }: VolumeRow) => ({ diskBytes: sizeBytes });

export const volumes: Table<VolumeRow, "workload" | "node" | "kept" | "tenant"> = {
  name: "volume",
  indexes: {
    workload: (_row, id) => id.split(".", 1),
    node: ({ node }) => [node],
    kept: ({ node, wanted }) => (wanted === "kept" ? [node] : []),
    tenant: ({ tenant }) => (tenant === null ? [] : [tenant]),
  },
  sums: { node: disk, tenant: disk },
};

/** Those of these names that the instance has. */
export const volumesOf = (
  world: World,
  workload: string,
  slot: string,
  named: readonly { readonly name: string }[],
): readonly Stored<VolumeRow>[] => named.flatMap(({ name }) => world.get(volumes, volumeId(workload, slot, name)) ?? []);

export function evolveVolume(row: VolumeRow | undefined, event: VolumeEvent, { index }: EventContext): VolumeRow | undefined {
  if (event.type === "VolumeBound") {
    const { node, driver, sizeBytes, tenant } = event;
    return { node, driver, sizeBytes, tenant, used: false, wanted: "kept", index };
  }
  if (row === undefined) throw new Error(`${event.type} of volume ${event.id}, which does not exist`);
  switch (event.type) {
    case "VolumeUsed":
      return { ...row, used: true };
    case "VolumeDeletionOrdered":
      return { ...row, wanted: "deleted", index };
    case "VolumeDeleted":
    case "VolumeReleased":
      return undefined;
    default:
      throw foreignEvent("volume", event);
  }
}
