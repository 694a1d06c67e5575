/** What readers are told of operations. */
import { reject } from "../../kernel/command.ts";
import { route, type RouteGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { isExhausted, listRemainingNodes, noSuchOperation, outdatedRefusal } from "./decide.ts";
import type { Waiting } from "./kind.ts";
import { beginTarget, continueTarget, type Move, type Pass } from "./move-target.ts";
import { findOperation, type Catalog, type Operation } from "./operation.ts";
import { targetsMax } from "../../metal/pace/fields.ts";
import { operationRoutes, type OperationAnswer, type OperationSummary, type TargetSummary } from "./routes.ts";
import { advance } from "./runner.ts";
import {
  isUnderWay,
  maySeeOperation,
  operations,
  targetStates,
  type OperationRow,
  type TargetRow,
  type TargetState,
} from "./state.ts";

export function serveOperations(catalog: Catalog): RouteGroup {
  const { list, get, target } = operationRoutes.routes;
  const reads = {
    list: route({
      ...list,
      read: (world, { query, caller }) => ({
        operations: listOperations(world, catalog, query.kind).filter(({ id }) => maySeeOperation(world, caller, id)),
      }),
    }),
    get: route({
      ...get,
      read(world, { params: { id }, query, now, caller }) {
        const operation = maySeeOperation(world, caller, id) ? findOperation(world, catalog, id) : undefined;
        return operation === undefined ? noSuchOperation(id) : showOperation({ world, operation, now }, query.limit);
      },
    }),
    target: route({
      ...target,
      read(world, { params: { id, node }, now, caller }) {
        const operation = maySeeOperation(world, caller, id) ? findOperation(world, catalog, id) : undefined;
        if (operation === undefined) return noSuchOperation(id);
        const row = operation.target(node);
        if (row === undefined)
          return reject("not_found", `operation ${id} has no node ${node}`, `see: aether operation show ${id}`);
        return { ...showTarget({ world, operation, now }, row), params: row.params, facts: row.facts, evidence: row.evidence };
      },
    }),
  };
  return { ...operationRoutes, routes: { ...operationRoutes.routes, ...reads } };
}

export const listOperations = (world: World, catalog: Catalog, kind?: string): readonly OperationSummary[] =>
  [...Array.from(world.all(operations), ({ id }) => id), ...catalog.adapter.ids(world)]
    .flatMap((id) => findOperation(world, catalog, id) ?? [])
    .filter(({ row }) => kind === undefined || row.kind === kind)
    .map(summariseOperation)
    .toSorted((a, b) => a.requested.index - b.requested.index);

export function summariseOperation(operation: Operation): OperationSummary {
  const { id, row } = operation;
  const { kind, title, reason, requested } = row;
  const total = row.waves.reduce((sum, size) => sum + size, 0);
  const counts = countsOf(operation);
  const why = row.stopped?.why ?? "";
  const endedAt = row.ended?.at ?? null;
  return { id, kind, title, state: stateOf(row), why, reason, requested, endedAt, total, counts };
}

export function stateOf({ ended, stopped, paused, policy, approved }: OperationRow): OperationSummary["state"] {
  if (ended !== null) return ended.as;
  if (stopped !== null) return "stopping";
  if (policy.approval && approved === null) return "unapproved";
  return paused === null ? "running" : "paused";
}

const countsOf = (operation: Operation, wave?: number) =>
  Object.fromEntries(targetStates.map((state) => [state, operation.count(state, wave)])) as Record<TargetState, number>;

export function showOperation(pass: Pass, limit = targetsMax): OperationAnswer {
  const { operation } = pass;
  const { digest, spec, policy, approved, approvals, wave, waves } = operation.row;
  const steps = operation.kind.steps.map(({ name }) => name);
  return {
    ...summariseOperation(operation),
    digest,
    spec,
    policy,
    approved,
    ...(approvals && { approvals }),
    steps,
    commitPoint: operation.kind.commitPoint ?? steps.at(-1) ?? "",
    wayBack: (operation.kind.wayBack ?? []).map(({ name }) => name),
    wave: wave + 1,
    waves: waves.map((total, number) => ({ total, counts: countsOf(operation, number) })),
    blocker: blockerOf(pass),
    targets: notableTargets(operation, limit).map((target) => showTarget(pass, target)),
  };
}

/** What the operation waits for, or null. One that has ended by a failure waits for a person. */
export function blockerOf(pass: Pass): OperationAnswer["blocker"] {
  const { id, row } = pass.operation;
  if (row.ended === null) {
    const { blocker } = advance(pass);
    const until = row.soakUntil ?? row.deferredUntil ?? 0;
    if (blocker === null) return null;
    const endsByItself = until > pass.now && blocker.command === null && row.stopped === null;
    return { ...blocker, until: endsByItself ? until : null };
  }
  // A reboot has no row in `operations`, and is never resumed after its end.
  if (row.stopped?.as !== "failed" || pass.world.get(operations, id) === undefined) return null;
  return adviseAfterFailure(pass);
}

/** Names no command that the rules would refuse for good. */
function adviseAfterFailure(pass: Pass): OperationAnswer["blocker"] {
  const { operation } = pass;
  const { id, kind } = operation;
  const advise = (why: string, command: string) => ({ why, until: null, command });
  // Without --detach the command would report the old failure as its own.
  const cancel = advise(
    "it cannot be resumed: once its nodes are well, cancel it and start another",
    `aether operation cancel ${id} --detach`,
  );
  if (kind.together === true) return cancel;
  if (kind.attemptsMax === 1) return null;
  const failures = operation.targets("failure");
  const exhausted = failures.find((target) => isExhausted(operation, target));
  if (outdatedRefusal(pass, listRemainingNodes(pass, exhausted === undefined ? [] : failures)) !== null) return cancel;
  if (exhausted !== undefined)
    return advise(`${exhausted.node} has no attempt left: skip or cancel`, `aether operation resume ${id} --skip-failed`);
  return advise("it waits for a person: retry, skip or cancel", `aether operation resume ${id} --retry`);
}

const byInterest = [
  "needs-operator",
  "rolled-back",
  "failed",
  "active",
  "preparing",
  "skipped",
  "queued",
  "pending",
  "done",
] as const;

/**
 * Up to `limit` targets, chosen in the order of `byInterest`. A state that does not fit whole is not read at all, unless its targets have
 * failed or are under way.
 */
function notableTargets(operation: Operation, limit: number): readonly TargetRow[] {
  const found: TargetRow[] = [];
  for (const [at, state] of byInterest.entries()) {
    const room = limit - found.length;
    if (room > 0 && (at <= byInterest.indexOf("preparing") || operation.count(state) <= room))
      found.push(...operation.targets(state).slice(0, room));
  }
  return found.toSorted((a, b) => a.rank - b.rank || (a.node < b.node ? -1 : 1));
}

function showTarget(pass: Pass, target: TargetRow): TargetSummary {
  const { node, wave, state, step, why, since, until, retries, report } = target;
  const next = previewNextMove(pass, target);
  const status = next?.is === "waiting" ? next.why : "";
  return { node, wave: wave + 1, state, step, status, why, since, until, retries, progress: report?.progress ?? null };
}

/** The runner's functions are pure. They are asked only for what the target waits for, and their events are dropped. */
function previewNextMove(pass: Pass, target: TargetRow): Move | Waiting | null {
  if (isUnderWay(target)) return continueTarget(pass, target);
  const waitsToBegin = pass.operation.row.ended === null && (target.state === "pending" || target.state === "queued");
  return waitsToBegin ? beginTarget(pass, target) : null;
}
