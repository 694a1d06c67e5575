/** Asking what is at stake. The preview of a command has a handler in the daemon, which has the rules. */
import * as Schema from "effect/Schema";
import { listOf } from "../../kernel/fields.ts";
import { consistency } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { StakesShape } from "../../cluster/consent/commands.ts";
import { findStakesOfDisk } from "../../storage/consent/volume.ts";
import { Digest } from "../../workloads/spec/spec.ts";
import { objectsMax } from "../apply/commands.ts";

const AnyCommand = Schema.StructWithRest(Schema.Struct({ type: Schema.String, id: Schema.String }), [
  Schema.Record(Schema.String, Schema.Unknown),
]);

export const stakesRoutes = routeGroup("stakes", "What a change would do to volumes, and to what serves.", {
  preview: route({
    method: "POST",
    path: "/v1/stakes",
    roles: readers,
    tenants: "own",
    summary: "What a command would put at stake",
    description:
      "It changes nothing. `command` is as for `POST /v1/commands`, and changes a workload, a service or a volume. " +
      "The command is refused unless its `confirmVolumes` has every volume with `needsConsent`. `uploads` count as artifacts of the cluster.",
    payload: Schema.Struct({ command: AnyCommand, uploads: Schema.optionalKey(listOf(Digest, objectsMax)) }),
    success: StakesShape,
  }),
  node: route({
    method: "GET",
    path: "/v1/stakes/nodes/{name}",
    roles: readers,
    summary: "What is lost if this node's disk is given up",
    params: { name: Schema.String },
    query: consistency,
    success: StakesShape,
    read: (world, { params }) => findStakesOfDisk(world, params.name),
  }),
});
