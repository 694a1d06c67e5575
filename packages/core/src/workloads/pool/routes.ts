/** The routes of pools. */
import * as Schema from "effect/Schema";
import { defaultProfile, Labels } from "../../kernel/labels.ts";
import { labelFields } from "../../cluster/agent/commands.ts";
import { relabelledProfile, type LabelChange } from "../../cluster/agent/relabel.ts";
import { agents } from "../../cluster/agent/state.ts";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { matchesProfile } from "../placement/eligibility.ts";
import { isActive, placements } from "../placement/state.ts";
import { RemovePool, SetPool } from "./commands.ts";
import { Pool } from "./events.ts";
import { poolAmong, pools, poolRules, selectingPools } from "./state.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { sumUsage } from "../capacity/ledger.ts";
import { Usage } from "../capacity/shapes.ts";

const Text = Schema.String;

/** `version` is 0 for a pool without a row. */
const summary = { name: Text, version: Count, rules: Pool, nodes: Count, reserved: Usage };
const PoolSummary = named("PoolSummary", Schema.Struct(summary));
export type PoolSummary = typeof PoolSummary.Type;
const PoolShown = named(
  "Pool",
  Schema.Struct({ ...summary, members: Schema.Array(Schema.Struct({ name: Text, reserved: Usage })) }),
);
export type PoolShown = typeof PoolShown.Type;

const PoolImpact = named(
  "PoolImpact",
  Schema.Struct({ nodes: Schema.Array(Text), instances: Count, workloads: Schema.Array(Text) }),
);
export type PoolImpact = typeof PoolImpact.Type;

const one = { path: "/v1/pools/{name}", params: { name: Text } } as const;

export const poolRoutes = routeGroup("pools", "Sets of nodes, and the rules of their auctions.", {
  list: route({
    method: "GET",
    path: "/v1/pools",
    roles: readers,
    summary: "The pools that have rules or nodes",
    query: consistency,
    success: named("Pools", Schema.Struct({ index: Count, pools: Schema.Array(PoolSummary) })),
    read: (world, { index }) => ({
      index,
      pools: Array.from(membersByPool(world), ([name, nodes]) => summarisePool(world, name, nodes)),
    }),
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "One pool with its nodes",
    query: consistency,
    success: PoolShown,
    etag: true,
    read: (world, { params: { name } }) => {
      const nodes = membersByPool(world).get(name);
      if (nodes === undefined) return reject("not_found", `there is no pool ${name}`, "see: aether pool list");
      return {
        ...summarisePool(world, name, nodes),
        members: nodes.map((node) => ({ name: node, reserved: sumUsage(world, "node", [node]) })),
      };
    },
  }),
  impact: route({
    ...one,
    method: "POST",
    path: "/v1/pools/{name}/impact",
    roles: ["operator"],
    summary: "The nodes that would change their pool with this selector, and the instances that would have to leave them",
    description: "It changes nothing. Removing a pool has the impact of an empty selector.",
    payload: Schema.Struct({ selector: Labels }),
    success: PoolImpact,
    read: (world, { params, payload }) => estimateImpact(world, params.name, payload.selector),
  }),
  labelImpact: route({
    method: "POST",
    path: "/v1/nodes/{name}/label-impact",
    params: one.params,
    roles: ["operator"],
    summary: "The instances that this change of labels would displace",
    description: "It changes nothing.",
    payload: Schema.Struct(labelFields),
    success: PoolImpact,
    read: (world, { params, payload }) => estimateLabelImpact(world, params.name, payload),
  }),
  set: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Create or replace a pool's rules",
    payload: Pool,
    success: Written,
    command: (_world, { params, payload }) => SetPool.unparsed(params.name, { pool: payload }),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Remove a pool's selector and rules",
    success: Written,
    command: (_world, { params }) => RemovePool.unparsed(params.name, {}),
  }),
});

/** The nodes of each pool, with the pools sorted by name. In this file a pool's `members` are its nodes. */
function membersByPool(world: World): ReadonlyMap<string, readonly string[]> {
  const selecting = selectingPools(world);
  const members = Map.groupBy(world.by(agents, "standing", "active"), ({ row }) => poolAmong(selecting, row.profile));
  const names = [defaultProfile.pool, ...members.keys(), ...Array.from(world.all(pools), ({ id }) => id)];
  return new Map(names.toSorted().map((name) => [name, members.get(name)?.map(({ id }) => id) ?? []]));
}

const summarisePool = (world: World, name: string, nodes: readonly string[]): PoolSummary => ({
  name,
  version: world.get(pools, name)?.version ?? 0,
  rules: poolRules(world, name),
  nodes: nodes.length,
  reserved: sumUsage(world, "node", nodes),
});

/** What giving the pool this selector would move. */
function estimateImpact(world: World, name: string, selector: Pool["selector"]): PoolImpact {
  const before = selectingPools(world);
  const changed = Object.keys(selector).length === 0 ? [] : [{ id: name, row: { selector } }];
  // The order matters: a node that names no pool goes to the first one, by name, that selects it.
  const after = [...before.filter(({ id }) => id < name), ...changed, ...before.filter(({ id }) => id > name)];
  const nodes = world
    .by(agents, "standing", "active")
    .filter(({ row }) => poolAmong(before, row.profile) !== poolAmong(after, row.profile));
  const displaced = nodes.flatMap(({ id, row: { profile } }) =>
    listWorkloadsOn(world, id).filter(({ row }) => row.spec.constraints.pool !== poolAmong(after, profile)),
  );
  return summariseImpact(
    nodes.map(({ id }) => id),
    displaced,
  );
}

function estimateLabelImpact(world: World, node: string, change: LabelChange): PoolImpact {
  const before = world.get(agents, node)?.row.profile ?? defaultProfile;
  const after = relabelledProfile(before, change);
  const displaced = listWorkloadsOn(world, node).filter(
    ({ row: { spec } }) =>
      matchesProfile(world, node, before, spec.constraints) && !matchesProfile(world, node, after, spec.constraints),
  );
  return summariseImpact([node], displaced);
}

/** The workload of each instance on the node. Jobs are left out, because they finish where they are. */
const listWorkloadsOn = (world: World, node: string): readonly Stored<WorkloadRow>[] =>
  world
    .by(placements, "node", node)
    .filter(({ row }) => isActive(row) && row.workloadType !== "job")
    .flatMap(({ row }) => world.get(workloads, row.workload) ?? []);

const summariseImpact = (nodes: readonly string[], displaced: readonly Stored<WorkloadRow>[]): PoolImpact => ({
  nodes,
  instances: displaced.length,
  workloads: [...new Set(displaced.map(({ id }) => id))].toSorted(),
});
