/**
 * A kind of operation is data: its steps, their way back and its commit point. docs/internals/maintenance.md shows how to add
 * one. A step may give its node an order, which the node answers with a receipt. An operation's budget is its `maxUnavailable`. The
 * disruption budget is another, of the whole cluster: it lets only one member be down at a time.
 */
import type * as Schema from "effect/Schema";
import type { CommandType } from "../../kernel/command.ts";
import type { Domain } from "../../kernel/domain.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { OperationEnd, Outcome } from "./events.ts";
import type { TargetRow } from "./state.ts";

/** `Spec` is the same for all targets of an operation, `Params` is each target's own. Both are JSON, and stored. */
export interface Kind<Spec = unknown, Params = unknown> {
  readonly name: string;
  readonly spec: Schema.Codec<Spec, unknown>;
  /** One line for lists: "workers to debian 13.1". */
  title(spec: Spec): string;
  /** The commands that start it, with their rules, where it has no noun of its own. */
  readonly rules?: readonly CommandType[];
  /** Who carries out its orders. A member finds them with `ordersFor`, and need not have an agent. Default: the agent. */
  readonly executor?: "agent" | "member";
  /**
   * The things that it works on, as "NOUN/ID". It then holds these in place of its targets' nodes, and runs beside those nodes' own
   * operations, outside their budgets.
   */
  holds?(spec: Spec): readonly string[];
  /** Its few targets take each step together, outside waves and budgets: see together.ts. Its steps apply to all, and none is `down`. */
  readonly together?: true;
  /** The leading steps whose effect is `none` prepare a target: they run ahead of waves, windows and the budget. */
  readonly steps: readonly Step<Spec, Params>[];
  /** For a target that fails after a change and before its commit point. Without one that applies, it needs an operator. */
  readonly wayBack?: readonly Step<Spec, Params>[];
  /** The lowest feature level of an agent that can take part. By default, the floor. */
  readonly agentLevel?: number;
  /** The name of a step. Once that is done, there is no way back. Default: the last step. */
  readonly commitPoint?: string;
  /** How often a person may try a target, the first time included. With 1, a failure waits for nobody. Default: 3. */
  readonly attemptsMax?: number;
  /** How long its rows stay after the end. Default: a week. */
  readonly keptMs?: number;
  /** While this returns a blocker, no target is prepared or disturbed. Targets that were changed go on to their end. */
  blocker?(world: World, spec: Spec, now: number): { readonly why: string; readonly command: string } | null;
  /** When time alone changes `blocker`. */
  blockerTimes?(world: World): readonly number[];
  /** Whether two different people must approve its plan, whatever policy is asked for. */
  needsTwoPeople?(spec: Spec): boolean;
  /** Describes the unsigned code that the operation would run as root, or null. With signers, members run it only if an admin approves. */
  unsignedCode?(spec: Spec): string | null;
  /** Why the plan no longer holds for a target. One that has changed nothing is then skipped. */
  exclusion?(context: StepContext<Spec, Params>): string | null;
  /** Checks that make a node wait for others. They are created for each pass of the runner, and may cache what they read. */
  conflicts?(world: World, spec: Spec): readonly Conflict[];
  /** Whether its `down` steps only put a node at risk, and stop nothing. They can then also take the members of a cluster of one or two. */
  staysUp?(spec: Spec): boolean;
  /** Whether nothing that it does on this node can cost the members their quorum. Once one member is done, such members go beside any other. */
  sparesMember?(world: World, node: string): boolean;
  /** What to do instead of adding members, when the cluster has too few to take this one down. */
  smallClusterHint?(member: string): string;
  /** Whether a node that is no target counts against `maxUnavailable` when it is down. */
  alsoCounts?(world: World, spec: Spec, node: string): boolean;
  /** Asked of a wave's targets at the end of its soak, besides that they are not lost. Null: all is well. */
  faultAfterSoak?(context: StepContext<Spec, Params>): string | null;
  /** Why a cancellation could not stop anything any more, or null. */
  whyPastCancel?(world: World, id: string): string | null;
  /** Events of other nouns, for the entry in which a target ends. */
  onOutcome?(context: StepContext<Spec, Params>, outcome: Outcome, why: string): readonly DomainEvent[];
  /** The same for the entry in which the operation ends. One that is resumed ends again. */
  onEnd?(world: World, operation: { readonly id: string; readonly spec: Spec }, as: OperationEnd): readonly DomainEvent[];
}

/** Why the node must wait, or null. `busy`: the nodes that are active in any operation, or are about to be. It only grows in a pass. */
export type Conflict = (node: string, busy: ReadonlySet<string>) => string | null;

/** A kind without a drain stops no workload, so a node that is off duty takes nothing from its budget. */
export const drains = <S, P>({ steps }: Kind<S, P>): boolean => steps.some(({ effect }) => effect === "drain");

/** Whether an operation with this spec stops the instances on its nodes. */
export const stopsInstances = <S, P>(kind: Kind<S, P>, spec: S): boolean => drains(kind) && kind.staysUp?.(spec) !== true;

export interface Step<Spec = unknown, Params = unknown> {
  /** Unique in its kind, the way back included. It is stored. */
  readonly name: string;
  /**
   * `none` and `drain` can be interrupted, and a failure in them has changed nothing. From the first `change` or `down` on, a target
   * runs to its end. During `down` the node counts as missing, and a member holds the disruption budget.
   */
  readonly effect: "none" | "drain" | "change" | "down";
  /** For a step that prepares: whether other work comes first. The target then goes back to pending, where `begin` waits without a deadline. */
  yields?(context: StepContext<Spec, Params>): boolean;
  /** False leaves the step out for this target. */
  applies?(context: StepContext<Spec, Params>): boolean;
  /** How long the step may take. If it still waits after that, it has failed. */
  deadlineMs(context: StepContext<Spec, Params>): number;
  /** Further events for the log entry that begins the step. While this returns `Waiting`, the target stays in the step before, or queued. */
  begin?(context: StepContext<Spec, Params>): Beginning | Waiting | Failed;
  /** JSON for the node's executor. It is rendered when the target's row changes, and is not stored. */
  order?(context: Pick<StepContext<Spec, Params>, "world" | "spec" | "target">): unknown;
  /**
   * Evaluates from the rows and `target.report` whether the step is done, still waits, or has failed. While a changed target awaits its
   * receipt (`awaitsNode`), only its node or its deadline wakes it. So the verdict must not rest on workloads, fences or other nodes then.
   */
  observe(context: StepContext<Spec, Params>): Verdict;
}

export interface StepContext<Spec = unknown, Params = unknown> {
  readonly world: World;
  readonly now: number;
  readonly spec: Spec;
  /** In `applies`, `deadlineMs` and `begin`, this row still describes the previous step. */
  readonly target: TargetRow<Params>;
  /** The deadline of the target's step has passed. */
  readonly isLate: boolean;
}

export type Verdict = Done | Waiting | Failed;
/** `isLast`: the target needs no further step. `repeats`: its steps begin again, for the next of its things. */
export type Done = { readonly is: "done"; readonly isLast: boolean; readonly repeats?: true };
/** `why` is a clause about the node: "it is not drained yet". */
export type Waiting = { readonly is: "waiting"; readonly why: string };
export type Failed = { readonly is: "failed"; readonly why: string };
/** The step can begin. `events` go into its first entry, and the other fields into the target's row. */
export type Beginning = { readonly is: "beginning"; readonly events: readonly DomainEvent[] } & Partial<
  Pick<TargetRow, "undrains" | "instances">
>;

export const done: Done = { is: "done", isLast: false };
export const finished: Done = { is: "done", isLast: true };
export const again: Done = { is: "done", isLast: false, repeats: true };
export const waiting = (why: string): Waiting => ({ is: "waiting", why });
export const failed = (why: string): Failed => ({ is: "failed", why });
export const beginning = (events: readonly DomainEvent[] = []): Beginning => ({ is: "beginning", events });

/** What a domain's nouns.ts exports when it has kinds. */
export interface DomainWithKinds extends Domain {
  readonly operationKinds?: readonly Kind[];
}
