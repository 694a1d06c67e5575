/** Planning and applying objects of all kinds. The plan has a handler in the daemon, which asks the nodes for bids. */
import * as Schema from "effect/Schema";
import { projectValueFields } from "../../delivery/application/commands.ts";
import { listOf } from "../../kernel/fields.ts";
import { Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { Digest } from "../../workloads/spec/spec.ts";
import { commitSecretsMax } from "../git-source/commands.ts";
import { applyFields, ApplyObjects, ApplyRequest, objectsMax } from "./commands.ts";
import { DrainFit, PlanAnswer } from "./shapes.ts";

export const planBytesMax = 4 * 2 ** 20;

export const applyRoutes = routeGroup("plans", "Changing objects of all kinds at once.", {
  make: route({
    roles: readers,
    tenants: "own",
    method: "POST",
    path: "/v1/objects/plan",
    summary: "What applying these objects would change, and whether their instances would find nodes",
    description:
      "It changes nothing. A viewer's plan hides private values, does not compare them, and has a revision of its own; `asViewer` asks for it. " +
      "A `spec` has the form that `GET /v1/objects` gives. " +
      "`uploads` count as artifacts of the cluster, and `secrets` as set. With `fit: false` no node is asked, and the answer's `fit` is empty.",
    payload: Schema.Struct({
      ...ApplyRequest.fields,
      ...projectValueFields,
      uploads: Schema.optionalKey(listOf(Digest, objectsMax)),
      secrets: Schema.optionalKey(listOf(SecretPath, commitSecretsMax)),
      fit: Schema.optionalKey(Schema.Boolean),
      asViewer: Schema.optionalKey(Schema.Boolean),
    }),
    bodyBytesMax: planBytesMax,
    success: PlanAnswer,
  }),
  drain: route({
    roles: readers,
    method: "GET",
    path: "/v1/nodes/{name}/drain-plan",
    summary: "Where the volumes would move, and which instances would find no other node, if this node drained",
    description:
      "It asks the other nodes for bids, and changes nothing. `unplaced` leaves out instances that a volume or `stay` ties to the node.",
    params: { name: Schema.String },
    success: DrainFit,
  }),
  apply: route({
    roles: ["operator"],
    tenants: "own",
    method: "PUT",
    path: "/v1/objects",
    summary: "Apply these objects in one entry, if their plan still has this revision",
    description:
      "Leave out the `spec` of each object that the plan does not change. " +
      "The revision `new` needs no plan: it holds if all changes add objects of unused names, without a warning. " +
      "`confirmVolumes` must have each volume of the plan's `stakes` with `needsConsent`.",
    payload: Schema.Struct(applyFields),
    success: Written,
    command: (_world, { payload }) => ApplyObjects.unparsed("objects", payload),
  }),
});
