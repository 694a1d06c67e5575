import * as Schema from "effect/Schema";
import { Count, named, wholeNumber } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";

const Text = Schema.String;

const Move = Schema.Struct({
  placement: Text,
  workload: Text,
  instance: Text,
  from: Text,
  /** The expected winner of its auction. */
  to: Text,
  /** What `from` would bid for it, or 0 if it would not bid. `to` bids `gain` more. */
  bid: Count,
  gain: Count,
  /** `spread`: fewer instances of the workload are there, which ranks above any bid. */
  reason: Schema.Literals(["room", "spread"]),
  /** It stops before it starts again. */
  interrupts: Schema.Boolean,
  /** It is a machine that migrates while it runs. */
  live: Schema.optionalKey(Schema.Boolean),
});
export type Move = typeof Move.Type;

const RebalancePlan = named(
  "RebalancePlan",
  Schema.Struct({
    moves: Schema.Array(Move),
    asked: Count,
    answered: Count,
    /** False when a limit left instances unexamined. */
    complete: Schema.Boolean,
  }),
);
export type RebalancePlan = typeof RebalancePlan.Type;

export const rebalanceRoutes = routeGroup("rebalance", "Evens out the load of the nodes.", {
  plan: route({
    method: "GET",
    path: "/v1/rebalance",
    roles: ["operator", "viewer"],
    summary: "Ask the nodes for offers, and propose moves",
    description:
      "Each move assumes those before it. `POST /v1/placements/{id}/move` makes one, and `PUT /v1/migrations/{id}` one that is `live`.",
    query: {
      pool: Schema.optionalKey(Text),
      gainMin: Schema.optionalKey(wholeNumber(1, 1_000)),
      movesMax: Schema.optionalKey(wholeNumber(1, 100)),
      /** Whose spread is worth a move without a gain. Default: `declared`, that of workloads with the key `spread`. */
      spread: Schema.optionalKey(Schema.Literals(["declared", "all"])),
    },
    success: RebalancePlan,
  }),
});
