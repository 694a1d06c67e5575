/** The routes of the cluster as a whole. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { Address, ClusterId, ClusterName, MemberId, NodeName, Size, Timestamp } from "../../kernel/fields.ts";
import { PublicJson } from "../../kernel/private-fields.ts";
import { consistency, Count, named, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RepairLogTime, ScaleCluster } from "./commands.ts";
import { numberFault } from "../setting/number-fault.ts";
import { isNetworkEnforced } from "./port-policy.ts";
import { theCluster, featureLevelOf } from "./state.ts";

const Members = Schema.Array(Count);
const RefusalRow = Schema.Struct({ what: Schema.String, identity: Schema.String, address: Schema.String, count: Count });
const CheckpointRow = Schema.Struct({
  upTo: Count,
  chain: Schema.String,
  state: Schema.String,
  signer: Schema.String,
  index: Count,
});
const RecoveryRow = Schema.Struct({ clusterId: Schema.String, node: Schema.String, upTo: Count, chain: Schema.String });
const Rewound = Schema.Struct({ index: Count, at: Count });

export const ClusterAnswer = named(
  "Cluster",
  Schema.Struct({
    clusterId: Schema.String,
    name: Schema.String,
    size: Count,
    provider: Schema.String,
    featureLevel: Count,
    nextMember: Count,
    state: Schema.Literals(["forming", "ready"]),
    artifacts: Schema.NullOr(Schema.Struct({ root: Schema.String })),
    configuration: PublicJson,
    /** The entry that last changed `configuration`. Absent while that is still the one from bootstrap. */
    configurationIndex: Schema.optional(Count),
    refusals: Schema.Struct({ total: Count, last: Schema.NullOr(RefusalRow) }),
    checkpoint: Schema.NullOr(CheckpointRow),
    /** As last recorded in the log. */
    leader: Schema.NullOr(Schema.Struct({ node: Schema.String, member: Count, term: Count })),
    /** The clusters that it was before a quorum was lost for good, oldest first; not there when it was never recovered. */
    recoveries: Schema.optional(Schema.Array(RecoveryRow)),
    /** When the times of entries were ahead of the clock, oldest first; not there when they never were. */
    timesAhead: Schema.optional(Schema.Array(Schema.Struct({ clock: Count, log: Count, rewound: Schema.optional(Rewound) }))),
    /** Raft member numbers. `outgoing` holds the former voters while a change of membership is under way. */
    membership: Schema.Struct({ voters: Members, outgoing: Members, learners: Members }),
    index: Count,
  }),
);

export const ScaleRequest = named("ScaleRequest", Schema.Struct({ size: Size }));
/** Any registered command: `type`, `id` and its fields. Its own rules and roles apply. */
export const CommandRequest = named("Command", Schema.Record(Schema.String, Schema.Unknown));
export const BootstrapRequest = named(
  "BootstrapRequest",
  Schema.Struct({
    cluster: Schema.Struct({ id: ClusterId, name: ClusterName }),
    members: Schema.Array(Schema.Struct({ name: NodeName, member: MemberId, address: Address })),
  }),
);
export const BootstrapAnswer = named("Bootstrapped", Schema.Struct({ member: Count, created: Schema.Boolean, index: Count }));

export const clusterRoutes = routeGroup("cluster", "The cluster as a whole.", {
  get: route({
    method: "GET",
    path: "/v1/cluster",
    roles: readers,
    summary: "The cluster and its membership",
    query: consistency,
    success: ClusterAnswer,
    read: (world, { membership, index }) => {
      const stored = theCluster(world);
      if (stored !== undefined) return { ...stored.row, membership, index };
      return reject("not_found", "there is no cluster here yet", "aether cluster bootstrap FILE initialises it");
    },
  }),
  level: route({
    method: "GET",
    path: "/v1/feature-level",
    roles: readers,
    tenants: "own",
    summary: "The cluster's feature level",
    success: named(
      "FeatureLevel",
      Schema.Struct({
        featureLevel: Count,
        /** The private network gives containers their own addresses, and keeps them apart. */
        isNetworkEnforced: Schema.optionalKey(Schema.Literal(true)),
      }),
    ),
    read: (world) => ({
      featureLevel: featureLevelOf(world),
      ...(isNetworkEnforced(world) && { isNetworkEnforced: true as const }),
    }),
  }),
  scale: route({
    method: "POST",
    path: "/v1/cluster/scale",
    roles: ["operator"],
    summary: "Say how many members are wanted",
    description: "`answer` names the nodes to start, and how many are too many.",
    payload: ScaleRequest,
    success: writtenWith({
      size: Count,
      expected: Schema.Array(Schema.Struct({ name: Schema.String, member: Count })),
      surplus: Count,
      warnings: Schema.Array(Schema.String),
    }),
    command: (_world, { clusterName, payload }) => ScaleCluster.unparsed(clusterName, payload),
  }),
  repairTime: route({
    method: "POST",
    path: "/v1/cluster/repair-time",
    roles: ["operator"],
    summary: "Set the log's time back to the cluster's clock",
    description:
      "`clock` is the caller's, in Unix milliseconds. `conflict` if the cluster's clock is more than five minutes from it.",
    payload: named("RepairTimeRequest", Schema.Struct({ clock: Timestamp })),
    success: writtenWith({ from: Count, to: Count }),
    command: (_world, { clusterName, payload }) => RepairLogTime.unparsed(clusterName, payload),
  }),
  bootstrap: route({
    method: "POST",
    path: "/v1/bootstrap",
    roles: ["operator"],
    summary: "Make this node's empty folder a first voter's",
    description: "Harmless when repeated; `conflict` wherever a cluster could already exist.",
    always: true,
    payload: BootstrapRequest,
    success: BootstrapAnswer,
  }),
  command: route({
    method: "POST",
    path: "/v1/commands",
    roles: ["operator", "member"],
    summary: "Issue any command",
    description: "Its own rules and roles apply.",
    payload: CommandRequest,
    success: Written,
    command: (_world, { payload, text }) => {
      const { type, id } = payload;
      if (typeof type !== "string" || typeof id !== "string") {
        const hint = 'for example {"type": "SetSetting", "id": "a", "value": 1}';
        return reject("invalid", "a command has a type and an id, both text", hint);
      }
      // Parsing may have altered a setting's number, such as a very large integer. `numberFault` finds that in the body's text.
      return (type === "SetSetting" ? numberFault(text) : null) ?? { ...payload, type, id };
    },
  }),
});
