/** The command with which the leader submits the nodes' bids for a batch of auctions. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Index } from "../../kernel/fields.ts";
import { Name } from "../spec/spec.ts";
import { Tally } from "./events.ts";

const Names = Schema.Array(Schema.String);

/** The nodes that were asked for the workloads of one set of constraints, and why the others were not. */
export const Selection = Schema.Struct({ nodes: Names, others: Schema.Array(Tally) });
export type Selection = typeof Selection.Type;

/**
 * One workload that is up for auction. `version` is that of its row when the bids were asked for. `selection` is a position in
 * `selections`. With `patient`, a failure is not recorded while some node has not been heard.
 */
const Lot = Schema.Struct({ workload: Name, version: Index, selection: Index, patient: Schema.Boolean });
export type Lot = typeof Lot.Type;

/** The id is any of the workloads. The answer is an {@link Outcome}. */
export const DecideAuctions = defineCommand({
  type: "DecideAuctions",
  roles: ["member"],
  id: Name,
  fields: {
    /** In the order in which they are served. */
    lots: Schema.Array(Lot),
    selections: Schema.Array(Selection),
    /** All needs that the nodes were asked to check. */
    needs: Names,
    /** By the name of each asked node's session: its unchecked answer, or null when it was late. */
    answers: Schema.Record(Schema.String, Schema.Unknown),
    /** This leader has not heard all nodes for 5 minutes, so one may route by an old view though its row says `reachable`. */
    unsure: Schema.optionalKey(Schema.Boolean),
  },
});

/** The first `served` lots had room in the entry. `undecided` are the positions of those among them that should be asked for again soon. */
export interface Outcome {
  readonly served: number;
  readonly undecided: readonly number[];
}
