/** Each node's cloud machine (../cloud-instance), with this noun's conditions and load balancer targets. Times are Unix milliseconds. */
import * as Schema from "effect/Schema";
import { cloudInstances } from "../cloud-instance/state.ts";
import { cloudInstanceStates, mayLive } from "../cloud-instance/transitions.ts";
import { consistency, Count } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { areas } from "./events.ts";
import { conditionsOf } from "./state.ts";
import { carriesAgent, isExpectedAgent } from "../cloud-instance/agent-machine.ts";
import { DeletedMachine, describeDeletedMachine } from "../member/deleted-machine.ts";
import { machinePoolOf } from "../agent/machine-pool.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";

const Text = Schema.String;
/** Of a vendor's refusal; code and requestId are "" where it gave none. */
const fault = { tag: Text, code: Text, requestId: Text, message: Text, index: Count, at: Count } as const;

export const CloudInstanceAnswer = Schema.Struct({
  node: Text,
  provider: Text,
  attempt: Count,
  zone: Text,
  size: Text,
  state: Schema.Literals(cloudInstanceStates),
  /** The machine's id at the cloud. */
  id: Schema.NullOr(Text),
  address: Schema.NullOr(Text),
  /** A digest of what was asked for. */
  spec: Text,
  /** The reason for which it was wanted or ended. */
  why: Text,
  since: Count,
  /** The places that had no room. */
  tried: Schema.Array(Schema.Struct({ zone: Text, size: Text, code: Text })),
  /** Failed attempts in a row, after which the node has still not joined. */
  fruitless: Count,
  fault: Schema.NullOr(Schema.Struct(fault)),
  /** Nothing is tried until an operator says so. */
  held: Schema.Boolean,
  /** Only of the machines of agents: the members' addresses, and the hash of its join token. */
  agent: Schema.optionalKey(Schema.Struct({ join: Schema.Array(Text), hash: Text })),
  /** An operator has ordered a new machine for the node, and none is enrolled yet. */
  replacing: Schema.optionalKey(Schema.Literal(true)),
  /** Of an agent's machine: its pool in the cluster file. */
  pool: Schema.optionalKey(Text),
  deleted: Schema.optionalKey(DeletedMachine),
  version: Count,
  index: Count,
  at: Count,
}).annotate({ identifier: "Instance" });

const Targets = Schema.Struct({
  balancer: Text,
  targets: Schema.Array(Schema.Struct({ node: Text, instance: Text })),
  index: Count,
  at: Count,
  done: Schema.NullOr(Schema.Struct({ added: Count, removed: Count, at: Count })),
});

export const CloudInstancesAnswer = Schema.Struct({
  index: Count,
  /** By node; those that are gone too, until a node of that name gets another. Of agents: until they leave. */
  instances: Schema.Array(CloudInstanceAnswer),
  /** The ids of the cluster's cloud disks. */
  disks: Schema.optionalKey(Schema.Array(Schema.String)),
  /** What stands in the leader's way, besides the faults of single instances. */
  troubles: Schema.Array(Schema.Struct({ area: Schema.Literals(areas), ...fault })),
  /** Who is, or should be, behind the load balancer; null where there is none. */
  targets: Schema.NullOr(Targets),
}).annotate({ identifier: "Instances" });

export const cloudInstanceRoutes = routeGroup("instances", "Machines, as the leader wants and sees them.", {
  list: route({
    method: "GET",
    path: "/v1/instances",
    roles: readers,
    summary: "The machines of the nodes, in a cloud",
    description: "Nothing is asked of the vendor: it is what the log says.",
    query: consistency,
    success: CloudInstancesAnswer,
    read: (world, request) => {
      const rows = [...world.all(cloudInstances)]
        .filter(
          ({ id, row }) =>
            row.agent === undefined || mayLive(row.state) || isExpectedAgent(world, id) || carriesAgent(world, row),
        )
        .toSorted((a, b) => (a.id < b.id ? -1 : 1));
      const shown = rows.map(({ row, version, index, at }) => {
        const deleted = describeDeletedMachine(world, row.node);
        const pool = machinePoolOf(world, row.node);
        return { ...row, ...(pool !== undefined && { pool }), ...(deleted && { deleted }), version, index, at };
      });
      const disks = Array.from(world.all(cloudDisks), ({ id }) => id);
      return { index: request.index, instances: shown, disks, ...conditionsOf(world) };
    },
  }),
});
