import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";

const Part = Schema.Struct({
  /** A key of `contentTitles`. A later release may have more. */
  kind: Schema.String,
  /** A volume, a workload or a path. */
  name: Schema.optionalKey(Schema.String),
  bytes: Count,
  /** How to free a part that nothing needs in order to run. */
  toFree: Schema.optionalKey(Schema.String),
});
export type Part = typeof Part.Type;

/** A file system. `path` is one of Aether's folders on it. For a pool of ZFS or LVM, `path` is its name in words. */
const DiskContents = Schema.Struct({
  device: Schema.String,
  path: Schema.String,
  isPool: Schema.optionalKey(Schema.Literal(true)),
  totalBytes: Count,
  usedBytes: Count,
  freeBytes: Count,
  parts: Schema.Array(Part),
});
export type DiskContents = typeof DiskContents.Type;

/** `faults` says what is missing from `disks`. */
export const Measurement = named(
  "DiskMeasurement",
  Schema.Struct({ isMeasuring: Schema.Boolean, disks: Schema.Array(DiskContents), faults: Schema.Array(Schema.String) }),
);
export type Measurement = typeof Measurement.Type;

export const diskContentsRoutes = routeGroup("diskContents", "What fills the disks of nodes.", {
  ofNode: route({
    method: "GET",
    path: "/v1/nodes/{name}/disk",
    roles: readers,
    summary: "What fills a node's disks, and what can be freed",
    description: "Ask again while `isMeasuring` is true. It needs no quorum.",
    params: { name: Schema.String },
    success: Measurement,
  }),
  ofMember: route({
    method: "GET",
    path: "/v1/peer/disk",
    roles: ["member"],
    summary: "What this member keeps on its disks",
    success: Measurement,
  }),
});
