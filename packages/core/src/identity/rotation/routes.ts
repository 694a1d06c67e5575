/** The routes of a rotation of the cluster secret. */
import * as Schema from "effect/Schema";
import { Index } from "../../kernel/fields.ts";
import { consistency, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { AbortRotation, EndRotationOverlap } from "./commands.ts";
import { Ca, namedMax, Overlap, PhaseName } from "./events.ts";
import { findPendingHolders } from "./holders.ts";
import { lastRotation, overlapUntil, rotationId } from "./state.ts";

const Holder = Schema.Struct({
  kind: Schema.Literals(["member", "agent", "person", "secrets", "hub", "sites"]),
  name: Schema.String,
  absent: Schema.Boolean,
  required: Schema.Boolean,
});

const Rotation = Schema.Struct({
  number: Index,
  phase: PhaseName,
  since: Index,
  by: Schema.String,
  previous: Ca,
  next: Ca,
  overlapMs: Overlap,
  overlapEnded: Schema.Boolean,
  overlapUntil: Schema.NullOr(Index),
  holders: Schema.Struct({ count: Index, first: Schema.Array(Holder) }),
  leftBehind: Schema.Struct({ count: Index, ids: Schema.Array(Schema.String) }),
  retired: Schema.Array(Schema.Struct({ ...Ca.fields, upTo: Index })),
}).annotate({ identifier: "Rotation" });
export type RotationShown = typeof Rotation.Type;

export const RotationAnswer = Schema.Struct({ index: Index, rotation: Schema.NullOr(Rotation) });

/** PEM. `ca`: all authorities to trust. No `certificate` for a name that is not on record. */
export const MovedAnswer = Schema.Struct({ ca: Schema.String, certificate: Schema.optionalKey(Schema.String) });

/** Plain strings: a parser's message would repeat what it refuses. */
export const NextKey = Schema.Struct({ secret: Schema.optionalKey(Schema.String), key: Schema.optionalKey(Schema.String) });

function showRotation(world: World, now: number): RotationShown | null {
  const row = lastRotation(world);
  if (row === undefined) return null;
  const holders = [...findPendingHolders(world, row, now)].toSorted((a, b) => Number(b.required) - Number(a.required));
  const { previousKeyId: _keyId, ...shown } = row;
  return { ...shown, overlapUntil: overlapUntil(row), holders: { count: holders.length, first: holders.slice(0, namedMax) } };
}

export const rotationRoutes = routeGroup("rotation", "Replacing the cluster secret and the CA.", {
  get: route({
    method: "GET",
    path: "/v1/rotation",
    roles: readers,
    summary: "The newest rotation, and who holds it up",
    query: consistency,
    success: RotationAnswer,
    read: (world, { index, now }) => ({ index, rotation: showRotation(world, now) }),
  }),
  start: route({
    method: "POST",
    path: "/v1/rotation",
    roles: ["operator"],
    summary: "Start a rotation to this secret",
    description:
      "Store the secret first: no route returns it. While the rotation runs, the same secret again only hands it over.",
    payload: Schema.Struct({ secret: Schema.String, overlapMs: Schema.optionalKey(Overlap) }),
    success: Written,
  }),
  finish: route({
    method: "POST",
    path: "/v1/rotation/finish",
    roles: ["operator"],
    summary: "End the overlap now",
    description: "Absent agents, and people other than the caller, are left behind unless they have a new certificate.",
    success: Written,
    command: () => EndRotationOverlap.of(rotationId, {}),
  }),
  abort: route({
    method: "POST",
    path: "/v1/rotation/abort",
    roles: ["operator"],
    summary: "Abort a rotation whose CA has signed nothing yet",
    success: Written,
    command: () => AbortRotation.of(rotationId, {}),
  }),
  certificate: route({
    method: "POST",
    path: "/v1/rotation/certificate",
    roles: ["operator", "viewer"],
    tenants: "own",
    summary: "The CAs to trust, and the caller's certificate from the one that signs",
    description: "For the same key; a fixed end stays. Ask when the response header `aether-authorities` names other CAs.",
    success: MovedAnswer,
  }),
  key: route({
    method: "POST",
    path: "/v1/rotation/key",
    roles: ["member"],
    summary: "Hand this member the new secret, or the new CA's key",
    payload: NextKey,
    success: Schema.Struct({}),
  }),
});
