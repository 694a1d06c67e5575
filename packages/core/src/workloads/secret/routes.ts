/** Only `read` gives a value out. The routes without `command` have handlers in the daemon, which has the keys. */
import * as Schema from "effect/Schema";
import { listOf, matching, text } from "../../kernel/fields.ts";
import type { Identity } from "../../kernel/event.ts";
import { consistency, Count, named, TrueOrFalse, writeHeaders, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { inTenant } from "../spec/secrets.ts";
import { RemoveSecret } from "./commands.ts";
import { owningTenant, projectSecretsMax } from "./names.ts";
import { Sealed } from "./events.ts";

const Change = Schema.Struct({ revision: Count, action: Schema.Literals(["set", "removed"]), by: Schema.String, at: Count });

const listed = {
  name: Schema.String,
  /** `unreadable`: it is sealed under a key that this member does not have. */
  state: Schema.Literals(["ready", "unreadable", "removed"]),
  revision: Count,
  changedBy: Schema.String,
  changedAt: Count,
  usedBy: Schema.Array(Schema.String),
  /** The application whose deployments have given it its value, from the files of a project. From 0.9.0 on. */
  project: Schema.optionalKey(Schema.String),
  /** Those of `usedBy` whose id is not their name, each with the full name in its place. */
  userNames: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
};
const SecretListed = named("SecretListed", Schema.Struct(listed));
export type SecretListed = typeof SecretListed.Type;

const SecretShown = named(
  "Secret",
  Schema.Struct({
    ...listed,
    /** What a change does to each running workload: restart, a signal, or none. */
    onChange: Schema.Record(Schema.String, Schema.String),
    /** The volumes whose data may hold its value. Absent if there are none. */
    heldBy: Schema.optionalKey(Schema.Array(Schema.String)),
    /** The caller's applications use it, and its value is not theirs to set. Absent otherwise. */
    isReadOnly: Schema.optionalKey(Schema.Literal(true)),
    /** Newest first. */
    history: Schema.Array(Change),
    /** Who was given the value, newest first. Absent if nobody was. From 0.9.0 on. */
    reads: Schema.optionalKey(Schema.Array(Schema.Struct({ revision: Count, by: Schema.String, at: Count }))),
  }),
);
export type SecretShown = typeof SecretShown.Type;

const Resealed = named(
  "SecretsResealed",
  Schema.Struct({ resealed: Schema.Array(Schema.String), unreadable: Schema.Array(Schema.String) }),
);
export type Resealed = typeof Resealed.Type;

/** `unchanged`: the secret has this value, or the last offer had. `kept`: it has a value that no offer gave it, such as one that `cameWithData`. */
const OfferOutcome = Schema.Literals(["created", "changed", "unchanged", "kept"]);
export type OfferOutcome = typeof OfferOutcome.Type;

const offerAnswer = {
  outcome: OfferOutcome,
  cameWithData: Schema.optionalKey(Schema.Literal(true)),
  /** The offer is unchanged, and the secret has another value. From 0.9.0 on. */
  isOverridden: Schema.optionalKey(Schema.Literal(true)),
  /** Of a dry run of several offers: a new value, for the `newSecrets` of a plan. From 0.9.0 on. */
  sealed: Schema.optionalKey(Sealed),
};
const Offered = Schema.Struct({ name: Schema.String, ...offerAnswer });
export type OfferAnswer = Omit<typeof Offered.Type, "name">;

const base64 = matching(/^[A-Za-z0-9+/]*={0,2}$/, "Base64");

/** A tenant's people name their secrets with or without `tenants/NAME/`. */
export const pathFor = (caller: Identity, name: string): string =>
  owningTenant(name) === tenantOf(caller) ? name : inTenant(name, tenantOf(caller));

const one = { path: "/v1/secrets/{name...}", params: { name: Schema.String }, tenants: "own" } as const;

export const secretRoutes = routeGroup("secrets", "Encrypted values for workloads. Each reading of one is recorded.", {
  list: route({
    method: "GET",
    path: "/v1/secrets",
    roles: readers,
    tenants: "own",
    summary: "The secrets of the cluster or of one tenant, without values",
    query: { ...consistency, tenant: Schema.optionalKey(Schema.String) },
    success: named("SecretList", Schema.Struct({ index: Count, secrets: Schema.Array(SecretListed) })),
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "Who changed a secret when, and what uses it",
    query: consistency,
    success: SecretShown,
  }),
  set: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Set a secret to a value of 1 byte to 64 KiB",
    description:
      "The password of a running database is refused without `force`, because the database would keep the earlier one.",
    headers: writeHeaders,
    payload: Schema.Struct({ base64, force: Schema.optionalKey(Schema.Boolean) }),
    bodyBytesMax: 128 * 1024,
    success: Written,
  }),
  offer: route({
    ...one,
    method: "POST",
    roles: ["operator"],
    summary: "Set a secret, unless it has a value that no earlier offer gave it",
    headers: writeHeaders,
    payload: Schema.Struct({ base64, dryRun: Schema.optionalKey(Schema.Boolean) }),
    bodyBytesMax: 128 * 1024,
    success: writtenWith(offerAnswer),
  }),
  offerMany: route({
    method: "POST",
    path: "/v1/secret-offers",
    roles: ["operator"],
    tenants: "own",
    summary: "Offer several secrets their values",
    description: "With `forRelease` a changed value waits for the deployment that has the secret among its `changedSecrets`.",
    payload: Schema.Struct({
      secrets: listOf(
        Schema.Struct({ name: Schema.String, base64, forRelease: Schema.optionalKey(Schema.Boolean) }),
        projectSecretsMax,
      ),
      dryRun: Schema.optionalKey(Schema.Boolean),
    }),
    bodyBytesMax: 4 * 2 ** 20,
    success: named("SecretsOffered", Schema.Struct({ secrets: Schema.Array(Offered) })),
  }),
  read: route({
    method: "POST",
    path: "/v1/secret-reads",
    roles: ["operator"],
    tenants: "own",
    summary: "Record that the caller reads these secrets, and then give their values",
    payload: Schema.Struct({ names: listOf(Schema.String, projectSecretsMax) }),
    success: named("SecretValues", Schema.Struct({ secrets: Schema.Array(Schema.Struct({ name: Schema.String, base64 })) })),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Remove a secret; with force, also one that is in use or that data may need",
    query: { force: Schema.optionalKey(TrueOrFalse) },
    success: Written,
    command: (_world, { caller, params, query }) =>
      RemoveSecret.unparsed(pathFor(caller, params.name), { force: query.force === "true" }),
  }),
  reseal: route({
    method: "POST",
    path: "/v1/secrets",
    roles: ["operator"],
    summary: "Open the secrets that an earlier cluster secret has sealed, and seal them under the present one",
    payload: Schema.Struct({ clusterSecret: text(4_096), clusterName: Schema.optionalKey(text(64)) }),
    success: Resealed,
  }),
});
