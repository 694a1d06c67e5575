/** Reading objects, for an export. */
import * as Schema from "effect/Schema";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { consistency, Count, named, nextPage } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { byText } from "../../kernel/sort-steps.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { findArtifacts } from "../../workloads/artifact/find.ts";
import { tagText } from "../../workloads/artifact/names.ts";
import { artifacts, tagsFor } from "../../workloads/artifact/state.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { artifactsIn, type Artifact } from "./artifacts.ts";
import { kindNamed, objectKinds, readVisible } from "./kinds.ts";
import { AnySpec, idOf, objectText, parseId, type Named } from "./object.ts";

const Text = Schema.String;

const ObjectShown = named(
  "Object",
  Schema.Struct({
    kind: Text,
    name: Text,
    spec: AnySpec,
    /** Those that its spec names, each with the `reference` by which a file names it. */
    artifacts: Schema.Array(Schema.Struct({ digest: Text, name: Text, reference: Text })),
    /** Of a workload. No file says that. */
    stopped: Schema.optionalKey(Schema.Boolean),
  }),
);
export type ObjectShown = typeof ObjectShown.Type;

const pageMax = 1_000;
const pageBytesMax = 4 * 2 ** 20;
const read = { method: "GET", roles: readers, tenants: "own" } as const;

export const objectRoutes = routeGroup("objects", "All that files declare, in its stored form.", {
  list: route({
    ...read,
    path: "/v1/objects",
    summary: "The objects of all kinds",
    description: "Sorted by KIND/NAME. `next` is the `after` of the next page.",
    query: { ...consistency, after: Schema.optionalKey(Text) },
    success: named("Objects", Schema.Struct({ index: Count, objects: Schema.Array(ObjectShown), ...nextPage })),
    read: (world, { query, caller, index }) => ({ index, ...listObjects(world, caller, query.after) }),
  }),
  get: route({
    ...read,
    path: "/v1/objects/{kind}/{name}",
    summary: "One object",
    params: { kind: Text, name: Text },
    query: consistency,
    success: ObjectShown,
    read: (world, { params, caller }) => showObject(world, caller, params) ?? noObject(params),
  }),
});

export function noObject(object: Named): Rejection {
  const hint =
    kindNamed(object.kind) === undefined
      ? `the kinds are ${objectKinds.map(({ kind }) => kind).join(", ")}`
      : "to get all objects: aether export --to DIR";
  return reject("not_found", `there is no ${objectText(object).slice(0, 200)}`, hint);
}

export function listObjects(world: World, caller: Identity, after = ""): { objects: readonly ObjectShown[]; next?: string } {
  const objects: ObjectShown[] = [];
  let bytes = 0;
  for (const id of idsAfter(world, tenantOf(caller), after)) {
    const last = objects.at(-1);
    if (last !== undefined && (objects.length === pageMax || bytes > pageBytesMax)) return { objects, next: idOf(last) };
    const shown = showObject(world, caller, parseId(id));
    if (shown === undefined) continue;
    objects.push(shown);
    bytes += jsonBytes(shown);
  }
  return { objects };
}

/** Sorted. A kind's names are read only when the page reaches it, and for a tenant's people only their own. */
function* idsAfter(world: World, tenant: string | undefined, after: string): Iterable<string> {
  for (const kind of objectKinds.toSorted((a, b) => byText(`${a.kind}/`, `${b.kind}/`))) {
    const prefix = `${kind.kind}/`;
    if (prefix < after && !after.startsWith(prefix)) continue;
    const names = tenant === undefined ? kind.names(world) : (kind.namesIn?.(world, tenant) ?? []);
    yield* names.flatMap((name) => (prefix + name > after ? prefix + name : [])).toSorted();
  }
}

export function showObject(world: World, caller: Identity, { kind, name }: Named): ObjectShown | undefined {
  const spec = readVisible(world, caller, { kind, name });
  if (spec === undefined) return undefined;
  const isStopped = kind === workloads.name && world.get(workloads, name)?.row.wanted === "stopped";
  const used = artifactsIn({ kind, name, spec }).map((each) => ({ ...each, reference: referenceTo(world, caller, each) }));
  return { kind, name, spec, artifacts: used, ...(isStopped && { stopped: true }) };
}

/** NAME:VERSION, if that gives this content under this file name. Else its digest, which gives another file name. */
function referenceTo(world: World, caller: Identity, { digest, name }: Artifact): string {
  const givesIt = (reference: string): boolean => {
    const found = findArtifacts(world, reference, caller);
    return !("rejected" in found) && found[0].digest === digest && found[0].tag.file === name;
  };
  const tags = tagsFor(caller, world.get(artifacts, digest)?.row).toSorted((a, b) => Number(a.temporary) - Number(b.temporary));
  return tags.map(tagText).find(givesIt) ?? digest;
}
