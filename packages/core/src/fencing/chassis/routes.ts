import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { ChangeChassisVlans, RemoveChassis, SetChassis, vlanChange } from "./commands.ts";
import { noSuchChassis } from "./decide.ts";
import { Manager, Observation, SlotSeen, Vlans } from "./events.ts";
import { chassisTable, managedSlots, nodesIn, sorted, wantedIn, type ChassisRow } from "./state.ts";

const ChassisShown = named(
  "Chassis",
  Schema.Struct({
    name: Schema.String,
    manager: Manager,
    /** `pending`: the leader has not finished a check since the last order. */
    state: Schema.Literals(["pending", "ready", "failed"]),
    fault: Observation.fields.fault,
    slots: Schema.Array(Schema.Struct({ ...SlotSeen.fields, nodes: Schema.Array(Schema.String), vlans: Vlans })),
  }),
);
export type ChassisShown = typeof ChassisShown.Type;

const one = { path: "/v1/chassis/{name}", params: { name: Schema.String } } as const;
const write = { ...one, roles: ["operator"], success: Written } as const;

export const chassisRoutes = routeGroup("chassis", "Blade enclosures: power and VLANs by slot.", {
  list: route({
    method: "GET",
    path: "/v1/chassis",
    roles: readers,
    summary: "All chassis",
    query: consistency,
    success: named("ChassisList", Schema.Struct({ index: Count, chassis: Schema.Array(ChassisShown) })),
    read: (world, { index }) => ({ index, chassis: Array.from(world.all(chassisTable), ({ id, row }) => shown(world, id, row)) }),
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "One chassis, as the leader last saw it",
    query: consistency,
    success: ChassisShown,
    read: (world, { params: { name } }) => {
      const row = world.get(chassisTable, name)?.row;
      return row === undefined ? noSuchChassis(name) : shown(world, name, row);
    },
  }),
  set: route({
    ...write,
    method: "PUT",
    summary: "Declare a chassis, and have it checked",
    payload: Manager,
    command: (_world, { params, payload }) => SetChassis.unparsed(params.name, { manager: payload }),
  }),
  changeVlans: route({
    ...write,
    method: "POST",
    path: "/v1/chassis/{name}/vlans",
    summary: "Add VLANs to slots, or remove them",
    payload: Schema.Struct(vlanChange),
    command: (_world, { params, payload }) => ChangeChassisVlans.unparsed(params.name, payload),
  }),
  remove: route({
    ...write,
    method: "DELETE",
    summary: "Forget a chassis; with force, also one that is in use",
    query: { force: Schema.optionalKey(Schema.Literals(["true", "false"])) },
    command: (_world, { params, query }) => RemoveChassis.unparsed(params.name, { force: query.force === "true" }),
  }),
});

function shown(world: World, name: string, row: ChassisRow): ChassisShown {
  const { order = 0, fault = null, slots = [] } = row.seen ?? {};
  const hasFailed = fault !== null || slots.some((slot) => slot.fault !== null);
  const seenState = hasFailed ? "failed" : "ready";
  return {
    name,
    manager: row.manager,
    state: order === row.order ? seenState : "pending",
    fault,
    slots: sorted([...slots.map(({ slot }) => slot), ...managedSlots(row)]).map((slot) => ({
      ...(slots.find((seen) => seen.slot === slot) ?? { slot, power: "unknown", others: "", fault: null }),
      nodes: nodesIn(world, name, slot),
      vlans: wantedIn(row, slot),
    })),
  };
}
