/** A plan, as the API gives it. */
import * as Schema from "effect/Schema";
import { CopyPlan } from "../../delivery/copies/shapes.ts";
import { reasons, type Reason } from "../../kernel/command.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { StakesShape } from "../../cluster/consent/commands.ts";
import { PlannedMove } from "../../maintenance/drain-plan/shapes.ts";
import { AnySpec, idOf } from "../object/object.ts";
import type { ApplyRequest } from "./commands.ts";

const Text = Schema.String;
const Texts = Schema.Array(Text);

const Change = Schema.Struct({
  kind: Text,
  name: Text,
  /** `consent`: only its automatic approval is recorded again. `own`: only its owner is set. `disown`: it stays, without an owner. */
  action: Schema.Literals(["add", "change", "remove", "consent", "own", "disown"]),
  /** The name that `before` has, if the change renames it. */
  renamedFrom: Schema.optionalKey(Text),
  /** Specs in the stored form. Null where there is none, and for `own` and `disown`. */
  before: AnySpec,
  after: AnySpec,
  /** Those that an application's change starts. */
  deployments: Schema.optionalKey(Texts),
});
export type Change = typeof Change.Type;

const PlanFault = Schema.Struct({
  /** KIND/NAME; null for a fault of the whole. */
  object: Schema.NullOr(Text),
  /** Of keys in a fleet file. Empty where no key is known. */
  path: Schema.Array(Schema.Union([Text, Count])),
  reason: Schema.Literals(Object.keys(reasons) as Reason[]),
  message: Text,
  hint: Text,
  /** Of a plan without an owner: the one that has the object, and refuses the change. */
  owner: Schema.optionalKey(Text),
});
export type PlanFault = typeof PlanFault.Type;

export const Plan = Schema.Struct({
  /** A digest of the changes and warnings. Applying names it, so that only the plan that was seen is applied. */
  revision: Text,
  changes: Schema.Array(Change),
  /** With any, nothing can be applied. */
  faults: Schema.Array(PlanFault),
  /** What a person should agree to first. */
  warnings: Texts,
  /** Those of the warnings that are about copies. A general "yes" does not cover them. Left out when there are none. */
  questions: CopyPlan.fields.questions,
  /** The warnings for applying with `rollOut`, if that would start anything. */
  rollouts: Schema.optionalKey(Texts),
  /** What a person may want to know, and need not agree to. */
  notes: Texts,
  /** How many objects `prune` would remove. */
  unlisted: Count,
  /** Left out when nothing is at stake. */
  stakes: Schema.optionalKey(StakesShape),
  /** By id: the names of the changes' deployments, where they differ. */
  names: Schema.optionalKey(Schema.Record(Text, Text)),
});
export type Plan = typeof Plan.Type;

/** An estimate from the nodes' bids at this moment. */
export const Fit = Schema.Struct({
  /** Of the new and changed workloads and services: how many instances were looked at. */
  instances: Count,
  /** False: there were too many to look at all. */
  complete: Schema.Boolean,
  /** `runningOn`: how many of those that find no node run now, and would not be stopped for the change. */
  waiting: Schema.Array(
    Schema.Struct({ name: Text, instances: Count, placed: Count, reasons: Texts, runningOn: Schema.optionalKey(Count) }),
  ),
  /** Of the workloads whose backups some nodes cannot make. */
  warnings: Schema.optionalKey(Texts),
});
export type Fit = typeof Fit.Type;

/** An estimate from the other nodes' bids at this moment. `unplaced` leaves out the instances that volumes or `stay` tie to the node. */
export const DrainFit = named(
  "DrainFit",
  Schema.Struct({
    /** False: there were too many to look at all. */
    complete: Schema.Boolean,
    /** The instances that would find no other node. `stops`: the drain would stop it, and not wait for a node. */
    unplaced: Schema.Array(Schema.Struct({ instance: Text, stops: Schema.Boolean, reasons: Texts })),
    /** The node's volumes, in the sets that move together. */
    volumeMoves: Schema.optionalKey(Schema.Array(PlannedMove)),
  }),
);
export type DrainFit = typeof DrainFit.Type;

export const PlanAnswer = named("Plan", Schema.Struct({ ...Plan.fields, fit: Fit }));
export type PlanAnswer = typeof PlanAnswer.Type;

/** The request with specs only for what its plan changes. It gives the same plan, and fits into a command however much stays as it is. */
export function withChangedSpecs(request: ApplyRequest, changes: readonly Change[]): ApplyRequest {
  const changed = new Set(changes.flatMap((change) => (change.after === null ? [] : idOf(change))));
  return {
    ...request,
    objects: request.objects.map((each) => (changed.has(idOf(each)) ? each : { kind: each.kind, name: each.name })),
  };
}
