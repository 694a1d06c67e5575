import * as Schema from "effect/Schema";
import { consistency, Count, named, TrueOrFalse, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RemoveSecretStore, SetSecretStore } from "./commands.ts";
import { SecretStore } from "./events.ts";
import { secretStores } from "./state.ts";

const StoreShown = named("SecretStore", Schema.Struct({ name: Schema.String, ...SecretStore.fields }));
export type StoreShown = typeof StoreShown.Type;

const one = { path: "/v1/secret-stores/{name}", params: { name: Schema.String }, roles: ["operator"] } as const;

export const secretStoreRoutes = routeGroup("secretStores", "Vault and the clouds' stores, as sources of secrets.", {
  list: route({
    method: "GET",
    path: "/v1/secret-stores",
    roles: readers,
    summary: "All secret stores",
    query: consistency,
    success: named("SecretStoreList", Schema.Struct({ index: Count, stores: Schema.Array(StoreShown) })),
    read: (world, { index }) => ({
      index,
      stores: Array.from(world.all(secretStores), ({ id, row }) => ({ name: id, ...row })).toSorted((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
    }),
  }),
  set: route({
    ...one,
    method: "PUT",
    summary: "Declare a secret store",
    payload: SecretStore,
    success: Written,
    command: (_world, { params, payload }) => SetSecretStore.unparsed(params.name, { store: payload }),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    summary: "Forget a secret store; with force, also one that is in use",
    success: Written,
    query: { force: Schema.optionalKey(TrueOrFalse) },
    command: (_world, { params, query }) => RemoveSecretStore.unparsed(params.name, { force: query.force === "true" }),
  }),
  check: route({
    ...one,
    method: "POST",
    path: "/v1/secret-stores/{name}/check",
    summary: "Have this member log in to the store, and read a secret there if one is named. The value is not shown",
    payload: Schema.Struct({ reference: Schema.optionalKey(Schema.String) }),
    success: named("SecretStoreCheck", Schema.Struct({ checkedBy: Schema.String, fault: Schema.NullOr(Schema.String) })),
  }),
});
