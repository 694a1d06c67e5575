/** The routes of the depot's catalogue. Blobs travel by those of artifacts. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { nodeRoles } from "../node-role/state.ts";
import { PushRoleBundle, pushFields, RemoveRoleBundle } from "./commands.ts";
import { BundleId, RoleBundle } from "./events.ts";
import { findBundles } from "./find.ts";
import { planPush } from "./plan-push.ts";
import { roleBundles } from "./state.ts";

const Text = Schema.String;
const { blobs: _blobs, signatures, ...shown } = RoleBundle.fields;
/** `nodes` counts those with a role that have it installed. `deployments` are the host deployments that name it. */
const summary = { id: Text, ...shown, blobs: Count, nodes: Count, deployments: Schema.Array(Text) };
const RoleBundleSummary = named("RoleBundleSummary", Schema.Struct(summary));
export type RoleBundleSummary = typeof RoleBundleSummary.Type;

const byReference = { reference: Text };
const references = "By ROLE:VERSION, by ROLE for its highest sequence, or by at least 12 digits of its id.";

function summarize(world: World, { id, row: { signatures: _signatures, ...row } }: Stored<RoleBundle>): RoleBundleSummary {
  const deployments = world.by(hostDeployments, "artifact", id).map((one) => one.id);
  return { id, ...row, blobs: row.blobs.length, nodes: world.countBy(nodeRoles, "installed", id), deployments };
}

export const catalogueRoutes = routeGroup("roleBundles", "The depot: role bundles that nodes pull.", {
  list: route({
    method: "GET",
    path: "/v1/role-bundles",
    roles: readers,
    summary: "The role bundles, by role and with the highest sequence first",
    query: consistency,
    success: named("RoleBundles", Schema.Struct({ index: Count, bundles: Schema.Array(RoleBundleSummary) })),
    read: (world, { index }) => ({
      index,
      bundles: Array.from(world.all(roleBundles), (bundle) => summarize(world, bundle)).toSorted(
        (a, b) => Number(a.role > b.role) - Number(a.role < b.role) || b.sequence - a.sequence,
      ),
    }),
  }),
  get: route({
    method: "GET",
    path: "/v1/role-bundles/{reference}",
    roles: readers,
    summary: "One role bundle",
    description: `${references} Its index is the artifact with the digest \`id\`.`,
    params: byReference,
    query: consistency,
    success: named("RoleBundle", Schema.Struct({ index: Count, ...summary, signatures })),
    read(world, { params, index }) {
      const found = findBundles(world, params.reference);
      return "rejected" in found ? found : { index, ...summarize(world, found[0]), signatures: found[0].row.signatures };
    },
  }),
  plan: route({
    method: "POST",
    path: "/v1/role-bundles/plan",
    roles: ["operator"],
    summary: "Whether the depot would take this bundle, and the blobs that it lacks",
    description: "It changes nothing. `index` is the exact text of index.json, which is a blob too.",
    payload: Schema.Struct(pushFields),
    success: Schema.Struct({ id: Text, missing: Schema.Array(Schema.Struct({ digest: Text, bytes: Count })) }),
    read(world, { payload, now }) {
      const plan = planPush(world, payload.index, payload.signatures, now);
      return "rejected" in plan ? plan : { id: plan.id, missing: plan.missing };
    },
  }),
  push: route({
    method: "PUT",
    path: "/v1/role-bundles/{reference}",
    roles: ["operator"],
    summary: "Enter a bundle whose blobs were uploaded as artifacts, or add signatures to one",
    description: "`reference` is its id.",
    params: { reference: BundleId },
    payload: Schema.Struct(pushFields),
    success: Written,
    command: (_world, { params, payload }) => PushRoleBundle.unparsed(params.reference, payload),
  }),
  remove: route({
    method: "DELETE",
    path: "/v1/role-bundles/{reference}",
    roles: ["operator"],
    summary: "Remove one role bundle, and the blobs that no other has",
    params: byReference,
    success: writtenWith({ id: Text, role: Text, version: Text, freedBytes: Count }),
    readFirst: true,
    command(world, { params: { reference } }) {
      const found = findBundles(world, reference);
      if ("rejected" in found) return found;
      if (found.length === 1) return RemoveRoleBundle.unparsed(found[0].id, {});
      return reject(
        "conflict",
        `${reference} stands for ${found.length} role bundles`,
        "name one by its id; see: aether bundle list",
      );
    },
  }),
});
