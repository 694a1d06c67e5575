import * as Schema from "effect/Schema";
import { consistency, Count, named, TrueOrFalse, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RemoveRke2Cluster, SetRke2Cluster } from "./commands.ts";
import { Rke2Node, Rke2Selection } from "./events.ts";
import { rke2Clusters, rke2Nodes } from "./state.ts";

const { mode, server, serves } = Rke2Node.fields;

const Rke2ClusterShown = named(
  "Rke2Cluster",
  Schema.Struct({
    name: Schema.String,
    ...Rke2Selection.fields,
    first: Schema.NullOr(Schema.String),
    nodes: Schema.Array(Schema.Struct({ name: Schema.String, mode, server, serves })),
  }),
);
export type Rke2ClusterShown = typeof Rke2ClusterShown.Type;

const one = { path: "/v1/rke2-clusters/{name}", params: { name: Schema.String }, roles: ["operator"] } as const;
const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1);

export const rke2Routes = routeGroup("rke2", "RKE2 clusters that nodes form from their role bundles.", {
  list: route({
    method: "GET",
    path: "/v1/rke2-clusters",
    roles: readers,
    summary: "All RKE2 clusters, with their nodes",
    query: consistency,
    success: named("Rke2ClusterList", Schema.Struct({ index: Count, clusters: Schema.Array(Rke2ClusterShown) })),
    read: (world, { index }) => ({
      index,
      clusters: Array.from(world.all(rke2Clusters), ({ id, row: { selection, first } }) => ({
        name: id,
        ...selection,
        first: first?.node ?? null,
        nodes: world
          .by(rke2Nodes, "cluster", id)
          .map(({ id: name, row }) => ({ name, mode: row.mode, server: row.server, serves: row.serves }))
          .toSorted(byName),
      })).toSorted(byName),
    }),
  }),
  set: route({
    ...one,
    method: "PUT",
    summary: "Declare an RKE2 cluster. The secrets rke2/NAME/token and rke2/NAME/agent-token must exist",
    payload: Schema.Struct({ selection: Rke2Selection, first: Schema.optionalKey(Schema.String) }),
    success: Written,
    command: (_world, { params, payload }) => SetRke2Cluster.unparsed(params.name, payload),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    summary: "Forget an RKE2 cluster; with force, also one that has a first server",
    query: { force: Schema.optionalKey(TrueOrFalse) },
    success: Written,
    command: (_world, { params, query }) => RemoveRke2Cluster.unparsed(params.name, { force: query.force === "true" }),
  }),
});
