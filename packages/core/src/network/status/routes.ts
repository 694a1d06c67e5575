import * as Schema from "effect/Schema";
import { consistency, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RotateNetworkKeys } from "../node/commands.ts";
import { listRefusals } from "./refusals.ts";
import { CheckRequest, NetworkCheck, NetworkStatus, ShownRefusal } from "./shapes.ts";

const optionalText = Schema.optionalKey(Schema.String);

export const privateNetworkRoutes = routeGroup("privateNetwork", "The private network between instances.", {
  status: route({
    method: "GET",
    path: "/v1/network",
    roles: readers,
    summary: "The private network's mode, nodes, peers and refused connections",
    description: "`peers` are asked of the node that `node` names, or else of up to 50 nodes, those with broken paths first.",
    query: { ...consistency, node: optionalText },
    success: NetworkStatus,
  }),
  refusals: route({
    method: "GET",
    path: "/v1/network/refusals",
    roles: readers,
    tenants: "own",
    summary: "The connections of the last day that the files do not allow",
    description:
      "At most 500, the most frequent first. `workload` and `application` keep those in which they are on either side.",
    query: { ...consistency, workload: optionalText, application: optionalText },
    success: named("NetworkRefusals", Schema.Struct({ refusals: Schema.Array(ShownRefusal) })),
    read: (world, { caller, query }) => ({ refusals: listRefusals(world, caller, query) }),
  }),
  check: route({
    method: "POST",
    path: "/v1/network/check",
    roles: ["operator"],
    tenants: "own",
    summary: "Try the way from one workload to another",
    description:
      "`steps` end with the first that fails. The last one opens a TCP connection, and closes it without sending anything.",
    payload: CheckRequest,
    success: NetworkCheck,
  }),
  rotate: route({
    method: "POST",
    path: "/v1/network/nodes/{name}/rotation",
    roles: ["operator"],
    summary: "Order a node to make new WireGuard keys",
    description: "The node has them once `isRotating` is false in `GET /v1/network`.",
    params: { name: Schema.String },
    success: Written,
    command: (_world, { params }) => RotateNetworkKeys.unparsed(params.name, {}),
  }),
});
