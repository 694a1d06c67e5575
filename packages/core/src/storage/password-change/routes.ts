import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { text } from "../../kernel/fields.ts";
import { consistency, Count, named, writeHeaders, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { typableName } from "../../workloads/names/resolve.ts";
import { pathFor } from "../../workloads/secret/routes.ts";
import { volumes } from "../volume/state.ts";
import { passwordChanges } from "./state.ts";
import { listKeepers } from "./target.ts";

const PasswordChangeShown = named(
  "PasswordChange",
  Schema.Struct({
    state: Schema.Literals(["changing", "changed", "failed"]),
    begunAt: Count,
    node: Schema.String,
    volume: Schema.String,
    /** The database's own secret, and all that have got a new value. */
    secret: Schema.String,
    changedSecrets: Schema.Array(Schema.String),
    restarted: Schema.Array(Schema.String),
    fault: Schema.NullOr(Schema.String),
  }),
);
export type PasswordChangeShown = typeof PasswordChangeShown.Type;

const one = { path: "/v1/password-changes/{service}", params: { service: Schema.String }, tenants: "own" } as const;

export const passwordChangeRoutes = routeGroup("passwordChanges", "New passwords for the databases in services.", {
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "The change that is under way, or the last one of a day",
    query: consistency,
    success: PasswordChangeShown,
    read: (world, { params: { service }, caller }) => {
      const row = world.get(passwordChanges, service)?.row;
      if (row === undefined || !sees(caller, world.get(volumes, row.volume)?.row.tenant))
        return reject("not_found", `no password of ${service} has been changed`, "see: aether database password --help");
      const { begun, node, volume, logins, staged, end } = row;
      const secret = logins[0]?.secret ?? "";
      const shown = { begunAt: begun.at, node, volume, secret, changedSecrets: staged.map(({ path }) => path) };
      if (end === null) return { ...shown, state: "changing" as const, restarted: [], fault: null };
      const state = end.fault === null ? ("changed" as const) : ("failed" as const);
      return { ...shown, state, restarted: end.restarted.map((id) => typableName(world, id, "app")), fault: end.fault };
    },
  }),
  ofSecret: route({
    method: "GET",
    path: "/v1/database-passwords/{name...}",
    params: { name: Schema.String },
    roles: readers,
    tenants: "own",
    summary: "The running databases that would keep their password if only this secret changed",
    query: consistency,
    success: Schema.Struct({ databases: Schema.Array(Schema.Struct({ service: Schema.String, command: Schema.String })) }),
    read: (world, { params, caller }) => ({ databases: listKeepers(world, caller, pathFor(caller, params.name)) }),
  }),
  begin: route({
    ...one,
    method: "POST",
    roles: ["operator"],
    summary: "Change the password in the database and in its secrets, and then restart its clients",
    description: "With `root` it is the password of MariaDB's or MySQL's administrator.",
    headers: writeHeaders,
    payload: Schema.Struct({ password: text(1_024), root: Schema.optionalKey(Schema.Boolean) }),
    success: Written,
  }),
});
