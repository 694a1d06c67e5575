/** Planning, applying and reading what fleet files declare. */
import * as Schema from "effect/Schema";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { isPaused } from "../../metal/objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import { nearest } from "../../kernel/nearest.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { ownedRefusal } from "../ownership/refusal.ts";
import { ownerships } from "../ownership/state.ts";
import { machines as machineTable } from "../../metal/machine/state.ts";
import { ApplyFleet, applyFields, planFields } from "../../metal/fleet-file/commands.ts";
import { allKinds, FleetSpec, readFleetSpec, kinds, objectText, specsIn, type Kind } from "../../metal/fleet-file/kinds.ts";
import { planFleet, type FleetPlan } from "../../metal/fleet-file/plan.ts";
import { machinesUsing, referencesIn } from "../../metal/fleet-file/references.ts";

const Text = Schema.String;
const KindName = Schema.Literals(allKinds);
const Spec = privateField("objectSpec", Schema.Unknown) as Schema.Codec<object>;
const objects = named("Fleet", FleetSpec);

const Declared = named(
  "DeclaredObject",
  Schema.Struct({
    name: Text,
    version: Count,
    /** When it was last changed, in Unix milliseconds. */
    changed: Count,
    spec: Spec,
    /** The objects that name it. */
    usedBy: Schema.Array(Text),
    /** How many machines are assigned with it. */
    machines: Count,
    /** A restore has paused its automatic approval, until the next `aether apply`. */
    paused: Schema.optionalKey(Schema.Boolean),
  }),
);
export type Declared = typeof Declared.Type;

/** `FleetPlan` in plan.ts explains the fields. */
const Plan = named(
  "FleetPlan",
  Schema.Struct({
    revision: Text,
    changes: Schema.Array(Schema.Struct({ kind: KindName, name: Text, before: Schema.NullOr(Spec), after: Schema.NullOr(Spec) })),
    faults: Schema.Array(Schema.Struct({ path: Schema.Array(Schema.Union([Text, Count])), message: Text, hint: Text })),
    warnings: Schema.Array(Text),
    rollouts: Schema.optionalKey(Schema.Array(Text)),
    unlisted: Count,
  }),
);

export const declarationRoutes = routeGroup(
  "declarations",
  "The objects of fleet files, with defaults filled in and sizes in bytes.",
  {
    all: route({
      method: "GET",
      path: "/v1/declarations",
      roles: readers,
      summary: "All declared objects",
      query: consistency,
      success: named("Declarations", Schema.Struct({ index: Count, objects })),
      read: (world, { index }) => ({ index, objects: readFleetSpec(world) }),
    }),
    plan: route({
      method: "POST",
      path: "/v1/declarations/plan",
      roles: ["operator"],
      summary: "What applying these objects would change, and the revision of that plan",
      description: "It changes nothing.",
      payload: Schema.Struct({ ...planFields, objects }),
      success: Plan,
      read: (world, { payload }) => withOwnerFaults(world, planFleet(world, payload.objects, payload.prune)),
    }),
    apply: route({
      method: "PUT",
      path: "/v1/declarations",
      roles: ["operator"],
      summary: "Apply these objects in one entry, if their plan still has this revision",
      description:
        "New and changed host deployments are rolled out only with `rollOut`. The plan's `rollouts` tell what that does.",
      payload: Schema.Struct({ ...applyFields, objects }),
      success: Written,
      command: (_world, { payload }) => ApplyFleet.unparsed("fleet", payload),
      readFirst: true,
    }),
    list: route({
      method: "GET",
      path: "/v1/declarations/{kind}",
      roles: readers,
      summary: "The objects of one kind, and what uses them",
      params: { kind: KindName },
      query: consistency,
      success: named("DeclaredObjects", Schema.Struct({ index: Count, objects: Schema.Array(Declared) })),
      read: (world, { params, index }) => ({ index, objects: listDeclared(world, params.kind) }),
    }),
    get: route({
      method: "GET",
      path: "/v1/declarations/{kind}/{name}",
      roles: readers,
      summary: "One object",
      params: { kind: KindName, name: Text },
      query: consistency,
      success: Declared,
      read: (world, { params: { kind, name } }) => {
        const all = listDeclared(world, kind);
        const near = nearest(
          name.slice(0, 64),
          all.map((object) => object.name),
        );
        const hint = near === undefined ? "see: aether export" : `did you mean ${near}?`;
        return (
          all.find((object) => object.name === name) ??
          reject("not_found", `there is no ${objectText(kind, name.slice(0, 64))}`, hint)
        );
      },
    }),
  },
);

/** Adds what the owners' guard will refuse of `ApplyFleet`. */
function withOwnerFaults(world: World, { removalWarnings: _removalWarnings, ...plan }: FleetPlan): typeof Plan.Type {
  const owned = plan.changes.flatMap(({ kind, name, before, after }) => {
    const stored = world.get(ownerships, `${kinds[kind].noun}/${name}`);
    if (stored?.row.onDrift !== "refuse" || isSameJson(before, after)) return [];
    const { message, hint } = ownedRefusal(stored.id, stored.row);
    return { path: [fileKeyOf(kind), name], message, hint };
  });
  return { ...plan, faults: [...plan.faults, ...owned] };
}

function listDeclared(world: World, kind: Kind): readonly Declared[] {
  const fleet = readFleetSpec(world);
  const users = Map.groupBy(referencesIn(fleet), ({ to }) => objectText(...to));
  return specsIn(fleet, kind).map(([name, spec]) => {
    const { version = 0, at = 0, row = {} } = world.get(kinds[kind].table, name) ?? {};
    const usedBy = users.get(objectText(kind, name))?.map(({ from }) => objectText(...from)) ?? [];
    const machines =
      kind === "rules" || kind === "nodes" ? world.countBy(machineTable, "rule", name) : machinesUsing(world, fleet, kind, name);
    return { name, version, changed: at, spec, usedBy, machines, ...(isPaused(row) && { paused: true }) };
  });
}
