/**
 * Decides the commands about an operation: a person's approve, pause, resume and cancel, the controller's advance, and the receipts of the
 * nodes. runner.ts decides what an operation does by itself. Every command may be repeated, and in each rule the first check that applies
 * gives the answer. `nothing` is a success without events.
 *
 * A target is one node's part in an operation. An operation stops before it ends:
 * - `stopped` is set by a failure or a cancellation. No further target begins, but those that have changed their node go on to their end.
 * - `ended` is set when no target is under way any more, and releases the nodes. A completed operation ends without a stop.
 * Only an operation that has ended after a failure can be opened again, by `resume`.
 */
import { notAdmin } from "../../cluster/cluster/access.ts";
import { isAdminOnRecord } from "../../identity/admin/openings.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import {
  nothing,
  reject,
  type Command,
  type Decide,
  type DecideContext,
  type Decision,
  type Rejection,
} from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { awaitedFromAdmin } from "./admin-approval.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { followReceipt } from "./follow-receipt.ts";
import type { Kind } from "./kind.ts";
import { endTarget, type Pass } from "./move-target.ts";
import { findOperation, kindOf, readOperation, type Catalog, type Operation } from "./operation.ts";
import { holdRefusal } from "./wave-plan.ts";
import { advance, stopped } from "./runner.ts";
import { approversOf, issueOf, programRefusal, secondApproverRefusal } from "./two-people.ts";
import {
  evolveTarget,
  hasFailed,
  isSettled,
  maySeeOperation,
  operations,
  targetId,
  targets,
  type OperationRow,
  type TargetRow,
} from "./state.ts";

type PersonsRule<C extends Command> = (pass: Pass, command: C, context: DecideContext) => Decision;
type Resume = typeof commands.ResumeOperation.Type;

/** The targets that a `resume` leaves out, and the failed ones that it tries again. */
interface Resumption {
  readonly skipped: readonly TargetRow[];
  readonly retried: readonly TargetRow[];
}

/** How often a target may be tried, the first time included, unless its kind says otherwise. */
const defaultAttemptsMax = 3;

export function operationRules(catalog: Catalog) {
  return [
    commands.ApproveOperation.decidedBy(onOperation(catalog, decideApprove)),
    commands.PauseOperation.decidedBy(onOperation(catalog, decidePause)),
    commands.ResumeOperation.decidedBy(onOperation(catalog, decideResume)),
    commands.CancelOperation.decidedBy(onOperation(catalog, decideCancel)),
    commands.AdvanceOperation.decidedBy((world, command, context) => decideAdvance(world, catalog.kinds, command, context)),
  ];
}

export const targetRules = ({ kinds }: Catalog) => [
  commands.ReportTarget.decidedBy((world, command, context) => decideReceipt(world, kinds, command, context)),
];

/** Finds the operation for a person's command. To a tenant's person, an operation that nobody of that tenant has started does not exist. */
function onOperation<C extends Command>(catalog: Catalog, rule: PersonsRule<C>): Decide<C> {
  return (world, command, context) => {
    const operation = findOperation(world, catalog, command.id);
    if (operation === undefined || !maySeeOperation(world, context.actor, command.id)) return noSuchOperation(command.id);
    const decision = rule({ world, operation, now: context.at }, command, context);
    if ("rejected" in decision) return decision;
    // A rolling reboot has older rows and events of its own. The adapter translates the events, and refuses those that a reboot lacks.
    const isAdapted = world.get(operations, command.id) === undefined;
    return isAdapted ? catalog.adapter.translate(world, operation, decision.events) : decision;
  };
}

/**
 * An operation can need two things: an approval by its policy, of one person or of two, and an admin's word for unsigned code. One command
 * can give both. The digest proves that the person has read this very plan.
 */
function decideApprove(pass: Pass, { id, digest }: typeof commands.ApproveOperation.Type, { actor }: DecideContext): Decision {
  const { world, operation } = pass;
  const { row } = operation;
  // In a cluster with signers, this names the unsigned code that members would run, until an admin has requested or approved the operation.
  const unsignedCode = awaitedFromAdmin(world, operation);
  const needsAdmin = unsignedCode !== null;
  const needsTwoPeople = row.policy.twoPeople === true;
  const isApproved = row.approved !== null;
  // The first of two people need not be an admin, since the second can be.
  const isFirstOfTwo = needsTwoPeople && approversOf(world, row).length === 0;
  if (needsAdmin && !isFirstOfTwo && !isAdminOnRecord(world, actor.name))
    return notAdmin(world, actor.name, `let members run ${unsignedCode}`);
  if (!row.policy.approval && !needsAdmin && !isApproved) return conflict(operation, "needs no approval");
  if (digest !== row.digest)
    return reject(
      "stale",
      `the plan of operation ${id} does not have the digest ${digest}`,
      `read it: aether operation show ${id}`,
    );
  if (isApproved && !needsAdmin) return nothing;
  if (row.stopped !== null) return conflict(operation, "has stopped");
  if (needsTwoPeople && !isApproved) return approveAsOneOfTwo(pass, digest, actor.name);
  // This is the only approval that the policy needs, or an admin's word for an operation that others have approved.
  return { events: [events.OperationApproved.of(id, { digest })] };
}

/** Only the second person's approval lets the operation begin. */
function approveAsOneOfTwo({ world, operation: { id, row } }: Pass, digest: string, person: string): Decision {
  const asProgram = programRefusal(world, id, row, person);
  if (asProgram !== null) return asProgram;
  // A first approval no longer counts once that person's access is revoked or issued again. The next person is then the first.
  const earlierApprovers = approversOf(world, row);
  if (earlierApprovers.includes(person)) return nothing;
  if (earlierApprovers.length === 0)
    return { events: [events.OperationApproved.of(id, { digest, isFirst: true, issue: issueOf(world, person) })] };
  // The second name is refused if one person may hold the keys of both (two-people.ts).
  const samePerson = secondApproverRefusal(world, id, row, person);
  if (samePerson !== null) return samePerson;
  return { events: [events.OperationApproved.of(id, { digest })] };
}

function decidePause({ operation }: Pass, { id, reason = "" }: typeof commands.PauseOperation.Type): Decision {
  const { row } = operation;
  if (row.ended !== null) return conflict(operation, "has ended");
  if (row.stopped !== null) return conflict(operation, "has stopped");
  if (row.paused !== null) return nothing;
  return { events: [events.OperationPaused.of(id, { reason })] };
}

/** An operation that has failed can be cancelled too, also after its end. That gives up its remaining targets: it cannot be resumed any more. */
function decideCancel({ world, operation }: Pass, _command: Command, { actor }: DecideContext): Decision {
  const { id, row, kind } = operation;
  if (isCancelled(row)) return nothing;
  if (isCompleted(row)) return conflict(operation, "has ended");
  // A kind can have a point after which a cancellation stops nothing, such as the commit of a migration.
  const whyTooLate = kind.whyPastCancel?.(world, id) ?? null;
  if (whyTooLate !== null && row.ended === null) return conflict(operation, `cannot be cancelled: ${whyTooLate}`);
  return { events: [cancellation(id, row, `${actor.name} has cancelled it`)] };
}

/** Cancels an operation from a kind's own rules, also one that has failed. The operation holds its nodes until the targets under way have ended. */
export function cancelOperation(world: World, id: string, why: string): readonly DomainEvent[] {
  const row = world.get(operations, id)?.row;
  if (row === undefined || isCancelled(row) || isCompleted(row)) return [];
  return [cancellation(id, row, why)];
}

/** The event replaces the reason of an earlier stop, so it quotes that failure. */
function cancellation(id: string, row: OperationRow, why: string): DomainEvent {
  const wholeReason = row.stopped === null ? why : `${why} after this failure: ${row.stopped.why}`;
  return stopped(id, "cancelled", wholeReason);
}

/**
 * Ends a pause, changes `maxUnavailable`, skips targets, or opens an operation again that has ended after a failure. It checks the
 * operation's state, then the nodes to skip, then the retries, and last whether an ended operation can have its nodes back.
 */
function decideResume(pass: Pass, command: Resume, { actor }: DecideContext): Decision {
  const { operation } = pass;
  const { id, row } = operation;
  const hasEnded = row.ended !== null;
  if (isCancelled(row)) return conflict(operation, "was cancelled", "start another");
  if (isCompleted(row)) return conflict(operation, "has ended");
  // After a failure, the targets that are under way must come to their end first.
  if (!hasEnded && operation.count("failure") > 0)
    return conflict(operation, "still has nodes under way", `wait for them: aether operation show ${id} --watch`);

  const resumption = planResumption(operation, command);
  if ("rejected" in resumption) return resumption;
  const { skipped, retried } = resumption;
  const resumptionRefusal = validateResumption(operation, command, resumption);
  if (resumptionRefusal !== null) return resumptionRefusal;
  const reopeningRefusal = hasEnded ? validateReopening(pass, skipped) : null;
  if (reopeningRefusal !== null) return reopeningRefusal;

  const { maxUnavailable = row.policy.maxUnavailable } = command;
  const changesOperation = row.paused !== null || hasEnded || maxUnavailable !== row.policy.maxUnavailable;
  return {
    events: [
      ...(changesOperation ? [events.OperationResumed.of(id, { maxUnavailable })] : []),
      ...skipped.flatMap((target) => endTarget(pass, target, "skipped", describeSkip(target, actor.name)).events),
      ...retried.map(({ node }) => events.TargetRetried.of(targetId(id, node), {})),
    ],
  };
}

/** The nodes in `skip` are skipped, whether or not they have failed. The other failed targets are skipped or retried, as `failed` says. */
function planResumption(operation: Operation, command: Resume): Resumption | Rejection {
  const namedNodes = new Set(command.skip);
  const namedTargets: TargetRow[] = [];
  for (const node of namedNodes) {
    const target = operation.target(node);
    if (target === undefined) return conflict(operation, `has no node ${node}`);
    if (target.state === "active" || target.state === "done")
      return conflict(operation, `cannot skip ${node}, which is ${target.state}`);
    if (target.state !== "skipped") namedTargets.push(target);
  }
  const otherFailures = operation.targets("failure").filter(({ node }) => !namedNodes.has(node));
  if (command.failed === "skip") return { skipped: [...otherFailures, ...namedTargets], retried: [] };
  return { skipped: namedTargets, retried: otherFailures };
}

function validateResumption(operation: Operation, command: Resume, { skipped, retried }: Resumption): Rejection | null {
  const { id, kind } = operation;
  if (kind.together === true && skipped.length + retried.length > 0)
    return conflict(operation, "takes its nodes only together, and only once", "start another");
  // A retry is never the default: the person has to ask for it.
  const [firstFailure] = retried;
  if (firstFailure !== undefined && command.failed === undefined)
    return conflict(
      operation,
      `has failed at ${firstFailure.node}`,
      `say what becomes of it: aether operation resume ${id} --retry, or --skip-failed`,
    );
  const exhausted = retried.find((target) => isExhausted(operation, target));
  if (exhausted !== undefined)
    return conflict(
      operation,
      `has tried ${exhausted.node} ${countTries(exhausted)} times`,
      `go on without it: aether operation resume ${id} --skip ${exhausted.node}`,
    );
  return null;
}

/** Why an operation that has ended cannot be resumed, or null. It has not held its nodes since, so other operations may have taken them. */
function validateReopening(pass: Pass, skipped: readonly TargetRow[]): Rejection | null {
  const { id, row } = pass.operation;
  const remainingNodes = listRemainingNodes(pass, skipped);
  // No open operation of any kind may hold what this one needs: its nodes, or the things, such as volumes, that it holds in their place.
  const needed = row.holds === undefined ? { nodes: remainingNodes } : { things: row.holds };
  return outdatedRefusal(pass, remainingNodes) ?? holdRefusal(pass.world, needed, id);
}

/** The nodes that it still has to work on: those that are not done, not skipped, and not being skipped now. */
export function listRemainingNodes({ world, operation: { id } }: Pass, skipped: readonly TargetRow[]): readonly string[] {
  const skippedNodes = new Set(skipped.map(({ node }) => node));
  return world
    .by(targets, "operation", id)
    .filter((target) => !isSettled(target.row) && !skippedNodes.has(target.row.node))
    .map((target) => target.row.node);
}

/** Unlike a hold, this refusal lasts. */
export function outdatedRefusal({ world, operation }: Pass, remainingNodes: readonly string[]): Rejection | null {
  const { row } = operation;
  // A recovery may have lost the end of the log, and with it orders that the nodes have carried out.
  if (isInherited(world, row.requested.index))
    return conflict(operation, "is from before the cluster was recovered", "start another");
  // The old plan would undo the work of a newer operation of the same kind on the same node, also of one that has ended.
  for (const other of world.by(operations, "kind", row.kind)) {
    if (other.row.requested.index <= row.requested.index) continue;
    const takenNode = remainingNodes.find((node) => world.get(targets, targetId(other.id, node)) !== undefined);
    if (takenNode !== undefined)
      return conflict(operation, `is out of date: operation ${other.id} has taken ${takenNode} since`, "start another");
  }
  return null;
}

export const isExhausted = ({ kind }: Operation, target: TargetRow): boolean =>
  countTries(target) >= (kind.attemptsMax ?? defaultAttemptsMax);

const countTries = ({ retries }: TargetRow): number => retries + 1;

const describeSkip = (target: TargetRow, person: string): string =>
  hasFailed(target) ? `${person} has skipped it after: ${target.why}` : `${person} has skipped it`;

/** The controller's command. An open operation takes its next steps, and an ended one is deleted with its targets once its time is over. */
function decideAdvance(
  world: World,
  kinds: readonly Kind[],
  { id, nodes }: typeof commands.AdvanceOperation.Type,
  { at: now }: DecideContext,
): Decision {
  const stored = world.get(operations, id);
  if (stored === undefined) return nothing;
  const { ended } = stored.row;
  if (ended === null) {
    const progress = advance({ world, operation: readOperation(world, kinds, stored), now, nodes });
    return { events: progress.events };
  }
  if (now < ended.keptUntil) return nothing;
  const forgottenTargets = world.by(targets, "operation", id).map((target) => events.TargetForgotten.of(target.id, {}));
  return { events: [...forgottenTargets, events.OperationForgotten.of(id, {})] };
}

/** Records a node's answer to the order of a step. A receipt from the wrong sender is refused; one that is late or repeated is ignored. */
function decideReceipt(
  world: World,
  kinds: readonly Kind[],
  { id, stamp, state }: typeof commands.ReportTarget.Type,
  { actor, at: now }: DecideContext,
): Decision {
  const { operation: operationId, step, attempt, ...report } = state;
  if (id !== targetId(operationId, actor.name)) return reject("forbidden", `${actor.name} may not act for target ${id}`);
  const target = world.get(targets, id)?.row;
  const stored = world.get(operations, operationId);
  if (target === undefined || stored === undefined) return nothing;
  // A node can have both an agent and a member, and the kind says which of them carries out its orders.
  const executor = kindOf(kinds, stored.row.kind).executor ?? "agent";
  if (actor.role !== executor)
    return reject("forbidden", `a ${stored.row.kind} takes no receipt from the ${actor.role} of ${actor.name}`);
  const answersPresentOrder = target.hasOrder && target.step === step && target.attempt === attempt;
  const recorded = target.report;
  if (!answersPresentOrder || !isNewer(stamp, recorded?.stamp)) return nothing;
  // A receipt of the same boot that differs only in its stamp tells nothing new. One with facts or evidence always counts as new, because
  // the row keeps those apart from `report`.
  const isRepeated = recorded?.stamp.boot === stamp.boot && isSameJson({ ...report, stamp: recorded.stamp }, recorded);
  if (isRepeated) return nothing;

  const reported = events.TargetReported.of(id, { stamp, ...report });
  const targetAfter = evolveTarget(target, reported, { actor, at: now, index: target.index }) ?? target;
  // If a node that was changed reports `done`, its next step, and perhaps the next target, begins in this same entry. That saves a commit.
  const nextSteps = followReceipt({ world, operation: readOperation(world, kinds, stored), now }, targetAfter);
  return { events: [reported, ...nextSteps] };
}

const isCancelled = (row: OperationRow): boolean => row.stopped?.as === "cancelled";
const isCompleted = (row: OperationRow): boolean => row.ended?.as === "completed";

export const noSuchOperation = (id: string): Rejection =>
  reject("not_found", `there is no operation ${id}`, "see: aether operation list");

const conflict = ({ id }: Operation, why: string, hint = `see: aether operation show ${id}`): Rejection =>
  reject("conflict", `operation ${id} ${why}`, hint);
