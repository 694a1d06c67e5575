import { defineCommand } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Ipv4 } from "../../workloads/spec/spec.ts";

export const batchMax = 1_000;
const PlacementId = text(200);

/** Gives, regroups and releases the addresses of these placements, as far as one entry has room. The id is any of them. */
export const UpdateNetworkAddresses = defineCommand({
  type: "UpdateNetworkAddresses",
  roles: ["member"],
  id: PlacementId,
  fields: { placements: listOf(PlacementId, batchMax) },
});

/** Takes each of these held addresses one step towards its reuse, if the rows allow that. The id is any of them. */
export const ReviewNetworkHolds = defineCommand({
  type: "ReviewNetworkHolds",
  roles: ["member"],
  id: Ipv4,
  fields: { addresses: listOf(Ipv4, batchMax) },
});
