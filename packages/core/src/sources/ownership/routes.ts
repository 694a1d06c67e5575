import * as Schema from "effect/Schema";
import { consistency, Count, listQuery, named, nextPage, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { RemoveOwner } from "./commands.ts";
import { Ownership } from "./events.ts";
import { ownerships } from "./state.ts";

const Text = Schema.String;

const OwnedObject = named(
  "OwnedObject",
  Schema.Struct({
    /** KIND/NAME. */
    object: Text,
    ...Ownership.fields,
    /** The last change by another than the owner: its author, time, entry and command. */
    drift: Schema.NullOr(Schema.Struct({ by: Text, at: Count, index: Count, command: Text })),
  }),
);
export type OwnedObject = typeof OwnedObject.Type;

export const ownerRoutes = routeGroup("owners", "Who owns which object, and what others have changed.", {
  list: route({
    method: "GET",
    path: "/v1/owners",
    roles: readers,
    tenants: "own",
    summary: "The objects that have an owner",
    query: listQuery,
    success: named("OwnedObjects", Schema.Struct({ index: Count, objects: Schema.Array(OwnedObject), ...nextPage })),
    list: {
      name: "objects",
      tables: [ownerships],
      show: (rows, object, { caller }) => {
        const row = rows.get(ownerships, object)?.row;
        return row !== undefined && sees(caller, row.tenant) ? { object, ...row } : undefined;
      },
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/owners/{kind}/{name}",
    roles: readers,
    tenants: "own",
    summary: "The owner of one object; `owned` is null if it has none",
    params: { kind: Text, name: Text },
    query: consistency,
    success: Schema.Struct({ owned: Schema.NullOr(OwnedObject) }),
    read: (world, { params, caller }) => {
      const object = `${params.kind}/${params.name}`;
      const row = world.get(ownerships, object)?.row;
      return { owned: row !== undefined && sees(caller, row.tenant) ? { object, ...row } : null };
    },
  }),
  remove: route({
    method: "DELETE",
    path: "/v1/owners/{kind}/{name}",
    roles: ["operator"],
    tenants: "own",
    summary: "Leave an object without an owner; it stays as it is",
    params: { kind: Text, name: Text },
    success: Written,
    command: (_world, { params }) => RemoveOwner.unparsed(`${params.kind}/${params.name}`, {}),
  }),
});
