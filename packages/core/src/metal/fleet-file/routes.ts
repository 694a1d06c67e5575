/** Reading what fleet files declare. */
import * as Schema from "effect/Schema";
import { isPaused } from "../objects/state.ts";
import { reject } from "../../kernel/command.ts";
import { nearest } from "../../kernel/nearest.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { consistency, Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { machines as machineTable } from "../machine/state.ts";
import { allKinds, FleetSpec, readFleetSpec, kinds, objectText, specsIn, type Kind } from "./kinds.ts";
import { machinesUsing, referencesIn } from "./references.ts";

const Text = Schema.String;
const KindName = Schema.Literals(allKinds);
const Spec = privateField("objectSpec", Schema.Unknown) as Schema.Codec<object>;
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
      success: named("Declarations", Schema.Struct({ index: Count, objects: named("Fleet", FleetSpec) })),
      read: (world, { index }) => ({ index, objects: readFleetSpec(world) }),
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
        const hint = near === undefined ? "see: aether fleet export" : `did you mean ${near}?`;
        return (
          all.find((object) => object.name === name) ??
          reject("not_found", `there is no ${objectText(kind, name.slice(0, 64))}`, hint)
        );
      },
    }),
  },
);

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
