/** What persons and executors may do to an operation. Every command may be repeated. */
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
import { endTarget, type Pass } from "./move-target.ts";
import { findOperation, kindOf, readOperation, type Catalog, type Operation } from "./operation.ts";
import { holdRefusal } from "./wave-plan.ts";
import { advance, stopped } from "./runner.ts";
import { approversOf, issueOf, secondApproverRefusal } from "./two-people.ts";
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

export const noSuchOperation = (id: string): Rejection =>
  reject("not_found", `there is no operation ${id}`, "see: aether operation list");

const refusal = ({ id }: Operation, why: string, hint = `see: aether operation show ${id}`): Rejection =>
  reject("conflict", `operation ${id} ${why}`, hint);

/** Cancels an operation from a kind's own rules, also one that has failed. It holds its nodes until the targets under way have ended. */
export function cancelOperation(world: World, id: string, why: string): readonly DomainEvent[] {
  const row = world.get(operations, id)?.row;
  return row === undefined || row.stopped?.as === "cancelled" || row.ended?.as === "completed" ? [] : [cancelled(id, row, why)];
}

const cancelled = (id: string, row: OperationRow, why: string): DomainEvent =>
  stopped(id, "cancelled", row.stopped === null ? why : `${why} after this failure: ${row.stopped.why}`);

export function operationRules(catalog: Catalog) {
  const onOperation =
    <C extends Command>(rule: (pass: Pass, command: C, context: DecideContext) => Decision): Decide<C> =>
    (world, command, context) => {
      const operation = findOperation(world, catalog, command.id);
      if (operation === undefined || !maySeeOperation(world, context.actor, command.id)) return noSuchOperation(command.id);
      const decision = rule({ world, operation, now: context.at }, command, context);
      const isOwn = world.get(operations, command.id) !== undefined;
      return isOwn || "rejected" in decision ? decision : catalog.adapter.translate(world, operation, decision.events);
    };
  return [
    commands.ApproveOperation.decidedBy(onOperation(decideApprove)),
    commands.PauseOperation.decidedBy(onOperation(decidePause)),
    commands.ResumeOperation.decidedBy(onOperation(decideResume)),
    commands.CancelOperation.decidedBy(onOperation(decideCancel)),
    commands.AdvanceOperation.decidedBy((world, { id, nodes }, { at }) => {
      const stored = world.get(operations, id);
      if (stored === undefined) return nothing;
      if (stored.row.ended !== null) return at < stored.row.ended.keptUntil ? nothing : { events: forget(world, id) };
      return { events: advance({ world, operation: readOperation(world, catalog.kinds, stored), now: at, nodes }).events };
    }),
  ];
}

function decideApprove(pass: Pass, { id, digest }: typeof commands.ApproveOperation.Type, { actor }: DecideContext): Decision {
  const { world, operation } = pass;
  const { row } = operation;
  const code = awaitedFromAdmin(world, operation);
  const mayBeFirst = row.policy.twoPeople === true && approversOf(world, row).length === 0;
  if (code !== null && !mayBeFirst && !isAdminOnRecord(world, actor.name))
    return notAdmin(world, actor.name, `let members run ${code}`);
  if (!row.policy.approval && code === null && row.approved === null) return refusal(operation, "needs no approval");
  if (digest !== row.digest)
    return reject(
      "stale",
      `the plan of operation ${id} does not have the digest ${digest}`,
      `read it: aether operation show ${id}`,
    );
  if (row.approved !== null && code === null) return nothing;
  if (row.stopped !== null) return refusal(operation, "has stopped");
  const approved = { events: [events.OperationApproved.of(id, { digest })] };
  if (row.policy.twoPeople !== true || row.approved !== null) return approved;
  const earlier = approversOf(world, row);
  if (earlier.includes(actor.name)) return nothing;
  if (earlier.length === 0)
    return { events: [events.OperationApproved.of(id, { digest, isFirst: true, issue: issueOf(world, actor.name) })] };
  return secondApproverRefusal(world, id, row, actor.name) ?? approved;
}

function decidePause({ operation }: Pass, { id, reason = "" }: typeof commands.PauseOperation.Type): Decision {
  const { stopped: stop, ended, paused } = operation.row;
  if (stop !== null || ended !== null) return refusal(operation, ended === null ? "has stopped" : "has ended");
  return paused === null ? { events: [events.OperationPaused.of(id, { reason })] } : nothing;
}

/** Cancelling an operation that has failed gives up its remaining targets. */
function decideCancel({ world, operation }: Pass, _command: Command, { actor }: DecideContext): Decision {
  const { id, row } = operation;
  if (row.stopped?.as === "cancelled") return nothing;
  if (row.ended?.as === "completed") return refusal(operation, "has ended");
  const late = operation.kind.whyPastCancel?.(world, id) ?? null;
  if (late !== null && row.ended === null) return refusal(operation, `cannot be cancelled: ${late}`);
  return { events: [cancelled(id, row, `${actor.name} has cancelled it`)] };
}

function decideResume(pass: Pass, command: typeof commands.ResumeOperation.Type, { actor }: DecideContext): Decision {
  const { operation } = pass;
  const { id, row, kind } = pass.operation;
  const { maxUnavailable = row.policy.maxUnavailable } = command;
  if (row.stopped?.as === "cancelled") return refusal(operation, "was cancelled", "start another");
  if (row.ended?.as === "completed") return refusal(operation, "has ended");
  if (row.ended === null && operation.count("failure") > 0)
    return refusal(operation, "still has nodes under way", `wait for them: aether operation show ${id} --watch`);
  const failures = operation.targets("failure");
  const named = new Set(command.skip);
  const skipped = command.failed === "skip" ? failures.filter(({ node }) => !named.has(node)) : [];
  for (const node of named) {
    const target = operation.target(node);
    if (target === undefined) return refusal(operation, `has no node ${node}`);
    if (target.state === "active" || target.state === "done")
      return refusal(operation, `cannot skip ${node}, which is ${target.state}`);
    if (target.state !== "skipped") skipped.push(target);
  }
  const retried = command.failed === "skip" ? [] : failures.filter(({ node }) => !named.has(node));
  if (kind.together === true && skipped.length + retried.length > 0)
    return refusal(operation, "takes its nodes only together, and only once", "start another");
  const [first] = retried;
  if (first !== undefined && command.failed === undefined)
    return refusal(
      operation,
      `has failed at ${first.node}`,
      `say what becomes of it: aether operation resume ${id} --retry, or --skip-failed`,
    );
  const spent = retried.find(({ retries }) => retries + 1 >= (kind.attemptsMax ?? 3));
  if (spent !== undefined)
    return refusal(
      operation,
      `has tried ${spent.node} ${spent.retries + 1} times`,
      `go on without it: aether operation resume ${id} --skip ${spent.node}`,
    );
  const taken = row.ended === null ? null : reopeningRefusal(pass, new Set(skipped.map(({ node }) => node)));
  if (taken !== null) return taken;
  const changes = row.paused !== null || row.ended !== null || maxUnavailable !== row.policy.maxUnavailable;
  const why = (target: TargetRow): string => `${actor.name} has skipped it${hasFailed(target) ? ` after: ${target.why}` : ""}`;
  return {
    events: [
      ...(changes ? [events.OperationResumed.of(id, { maxUnavailable })] : []),
      ...skipped.flatMap((target) => endTarget(pass, target, "skipped", why(target)).events),
      ...retried.map(({ node }) => events.TargetRetried.of(targetId(id, node), {})),
    ],
  };
}

/** Why an operation that has ended cannot be resumed, or null. It has not held its nodes since, so other operations may have taken them. */
function reopeningRefusal({ world, operation }: Pass, skipped: ReadonlySet<string>): Rejection | null {
  const { id, row } = operation;
  if (isInherited(world, row.requested.index))
    return refusal(operation, "is from before the cluster was recovered", "start another");
  const left = world.by(targets, "operation", id).filter((one) => !isSettled(one.row) && !skipped.has(one.row.node));
  const nodes = left.map((one) => one.row.node);
  // Its plan would undo the newer one's.
  for (const newer of world.by(operations, "kind", row.kind)) {
    const shared =
      newer.row.requested.index > row.requested.index && nodes.find((node) => world.get(targets, targetId(newer.id, node)));
    if (shared) return refusal(operation, `is out of date: operation ${newer.id} has taken ${shared} since`, "start another");
  }
  return holdRefusal(world, row.holds === undefined ? { nodes } : { things: row.holds }, id);
}

const forget = (world: World, id: string): readonly DomainEvent[] => [
  ...world.by(targets, "operation", id).map((target) => events.TargetForgotten.of(target.id, {})),
  events.OperationForgotten.of(id, {}),
];

export const targetRules = ({ kinds }: Catalog) => [
  commands.ReportTarget.decidedBy((world, { id, stamp, state }, { actor, at }) => {
    const { operation, step, attempt, ...report } = state;
    if (id !== targetId(operation, actor.name)) return reject("forbidden", `${actor.name} may not speak for target ${id}`);
    const target = world.get(targets, id)?.row;
    const stored = world.get(operations, operation);
    if (target === undefined || stored === undefined) return nothing;
    if (actor.role !== (kindOf(kinds, stored.row.kind).executor ?? "agent"))
      return reject("forbidden", `a ${stored.row.kind} takes no receipt from the ${actor.role} of ${actor.name}`);
    if (!target.hasOrder || target.step !== step || target.attempt !== attempt || !isNewer(stamp, target.report?.stamp))
      return nothing;
    const isKnown =
      target.report?.stamp.boot === stamp.boot && isSameJson({ ...report, stamp: target.report.stamp }, target.report);
    if (isKnown) return nothing;
    const reported = events.TargetReported.of(id, { stamp, ...report });
    const after = evolveTarget(target, reported, { actor, at, index: target.index }) ?? target;
    return { events: [reported, ...followReceipt({ world, operation: readOperation(world, kinds, stored), now: at }, after)] };
  }),
];
