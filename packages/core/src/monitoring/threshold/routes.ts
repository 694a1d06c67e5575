import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored } from "../../kernel/world.ts";
import { poolOf } from "../../workloads/pool/state.ts";
import { effectiveThreshold } from "../../cluster/setting/decide.ts";
import { thresholds } from "../../cluster/setting/thresholds.ts";
import { SetThreshold, UnsetThreshold } from "./commands.ts";
import type { Shares } from "./events.ts";
import { scopesOf } from "./scope.ts";
import { scopedThresholds, shareIn, sharesByScope } from "./state.ts";

/** `scope` is null for a setting or its default. */
const ThresholdList = named(
  "Thresholds",
  Schema.Struct({
    index: Count,
    thresholds: Schema.Array(Schema.Struct({ key: Schema.String, value: Schema.Number, scope: Schema.NullOr(Schema.String) })),
  }),
);
export type ThresholdList = typeof ThresholdList.Type;

const read = { method: "GET", roles: readers, query: consistency, success: ThresholdList } as const;
const write = {
  path: "/v1/thresholds/{scope}/{key}",
  roles: ["operator"],
  params: { scope: Schema.String, key: Schema.String },
  success: Written,
} as const;

const linesOf = ({ id, row }: Stored<Shares>) =>
  thresholds.flatMap(({ key }) => (row[key] === undefined ? [] : { key, value: row[key], scope: id }));

export const thresholdRoutes = routeGroup(
  "thresholds",
  "Thresholds of groups and single nodes. Those of all nodes are settings.",
  {
    list: route({
      ...read,
      path: "/v1/thresholds",
      summary: "The thresholds of all scopes",
      read: (world, { index }) => ({
        index,
        thresholds: [...world.all(scopedThresholds)].toSorted((a, b) => (a.id < b.id ? -1 : 1)).flatMap(linesOf),
      }),
    }),
    ofNode: route({
      ...read,
      path: "/v1/nodes/{name}/thresholds",
      summary: "The thresholds in effect for a node",
      params: { name: Schema.String },
      read: (world, { index, params: { name } }) => {
        const profile = world.get(agents, name)?.row.profile;
        if (profile === undefined)
          return reject("not_found", `there is no agent ${name}, and only agents measure`, "see: aether node list");
        const byScope = sharesByScope(world);
        const scopes = scopesOf({ ...profile, name, pool: poolOf(world, profile) });
        return {
          index,
          thresholds: thresholds.map(({ key }) => {
            const found = shareIn(byScope, scopes, key);
            return { key, value: found?.share ?? effectiveThreshold(world, key), scope: found?.scope ?? null };
          }),
        };
      },
    }),
    set: route({
      ...write,
      method: "PUT",
      summary: "Set a threshold for node:NAME, label:KEY=VALUE, class:NAME or pool:NAME",
      payload: Schema.Struct({ value: Schema.Number }),
      command: (_world, { params: { scope, key }, payload: { value } }) => SetThreshold.unparsed(scope, { key, value }),
    }),
    unset: route({
      ...write,
      method: "DELETE",
      summary: "Let a scope go by the wider ones again",
      command: (_world, { params: { scope, key } }) => UnsetThreshold.unparsed(scope, { key }),
    }),
  },
);
