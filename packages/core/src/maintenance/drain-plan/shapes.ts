import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { leftBehindFields } from "../../workloads/workload/shapes.ts";

const Text = Schema.String;

/** Volumes that a drain would move together, or one that it would leave. */
export const PlannedMove = named(
  "PlannedVolumeMove",
  Schema.Struct({
    volumes: Schema.Array(Schema.Struct({ id: Text, fullName: Schema.optionalKey(Text), sizeBytes: Count })),
    /** The instances that have them now. */
    users: Schema.Array(Text),
    /** The best bidder at this moment. It is absent if they cannot move, or a migration that has them has no target yet. */
    to: Schema.optionalKey(Text),
    /** They are on cloud disks, which move without a copy. Without `to` these wait for a new node in their zone. */
    movesDisk: Schema.optionalKey(Schema.Boolean),
    /** Present if they cannot move. */
    whyNot: Schema.optionalKey(Text),
    ...leftBehindFields,
  }),
);
export type PlannedMove = typeof PlannedMove.Type;
