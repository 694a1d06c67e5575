/** The routes of scaling. What they tell is in the leader's memory, not in rows. */
import * as Schema from "effect/Schema";
import { Index, listOf, text } from "../../kernel/fields.ts";
import { named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { historyMinutes } from "./history.ts";
import { ScalingPolicy } from "./policy.ts";

export const Series = Schema.Struct({
  from: Index,
  needs: listOf(Schema.NullOr(Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: 1e9 }))), historyMinutes),
});

export const ScalingLive = Schema.Struct({
  /** What decided in the last second, also when it kept the total. */
  rule: Schema.String,
  figures: Schema.String,
  ready: Index,
  /** `needs`: instances by the stable window; null for a limit. */
  rules: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      target: Schema.String,
      stable: Schema.String,
      panic: Schema.String,
      needs: Schema.NullOr(Schema.Number),
    }),
  ),
  /** Instances needed in each minute of the last two hours. */
  history: Series,
  forecast: Schema.Struct({
    state: Schema.Literals(["off", "filling", "failed", "on trial", "behind", "acting"]),
    fault: Schema.NullOr(Schema.String),
    values: Schema.Array(Schema.Number),
    judged: Index,
    loss: Schema.Number,
    smoothingLoss: Schema.Number,
    /** See `ForecastRecord`. Null until most of a day is scored. */
    record: Schema.optionalKey(
      Schema.NullOr(
        Schema.Struct({
          instances: Schema.Number,
          rulesInstances: Schema.Number,
          shortfall: Schema.Number,
          equalCostShortfall: Schema.Number,
          equalCostTargets: Schema.Number,
        }),
      ),
    ),
  }),
});
export type ScalingLive = typeof ScalingLive.Type;

export const ScalingShown = named(
  "Scaling",
  Schema.Struct({
    service: Schema.String,
    total: Index,
    floor: Index,
    ceiling: Schema.NullOr(Index),
    policy: Schema.NullOr(ScalingPolicy),
    scaled: Schema.NullOr(Schema.Struct({ at: Index, by: Schema.String, cause: Schema.String })),
    /** Null without a policy, and until the leader has figures. */
    live: Schema.NullOr(ScalingLive),
  }),
);
export type ScalingShown = typeof ScalingShown.Type;

export const historiesPerRequest = 50;
export const Histories = Schema.Struct({ histories: Schema.Array(Series) });

const read = { method: "GET", roles: readers, tenants: "own" } as const;

export const scalingRoutes = routeGroup("scaling", "Services that scale by themselves.", {
  get: route({
    ...read,
    path: "/v1/app-services/{name}/scaling",
    summary: "Why a service has its number of instances, and its forecast",
    params: { name: Schema.String },
    success: ScalingShown,
  }),
  model: route({
    ...read,
    path: "/v1/scaling-models/{digest}",
    summary: "Whether an artifact can serve as a forecaster",
    description: "`fault` is null when it can.",
    params: { digest: Schema.String },
    success: Schema.Struct({ fault: Schema.NullOr(Schema.String) }),
  }),
  live: route({
    method: "GET",
    path: "/v1/peer/scaling/{name}",
    roles: ["member"],
    summary: "The leader's figures of a service that scales",
    params: { name: Schema.String },
    success: Schema.Struct({ live: Schema.NullOr(ScalingLive) }),
  }),
  histories: route({
    method: "POST",
    path: "/v1/peer/scaling-histories",
    roles: ["member"],
    summary: "The load of services, from a minute on",
    payload: Schema.Struct({ wanted: listOf(Schema.Struct({ key: text(100), from: Index }), historiesPerRequest) }),
    success: Histories,
  }),
});
