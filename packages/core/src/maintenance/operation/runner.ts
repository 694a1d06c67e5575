/**
 * What an open operation does next (docs/internals/maintenance.md). The controller asks whether there is anything, the rule
 * writes it, and the routes show what it waits for.
 *
 * Invariant: after a failure no further target begins, and an entry that holds a failure holds no order. An operation ends only when no
 * target is under way, and is completed only when each is done or skipped.
 */
import { isInherited } from "../../cluster/cluster/state.ts";
import { entryBytesMax, type DomainEvent } from "../../kernel/event.ts";
import { admitTargets, nodeBlocker, type Admitted, type Blocker } from "./max-unavailable.ts";
import * as events from "./events.ts";
import {
  beginTarget,
  contextOf,
  continueTarget,
  cutWhy,
  endTarget,
  interruptTarget,
  type Move,
  type Pass,
} from "./move-target.ts";
import { departureOf, isLost } from "./node-state.ts";
import type { Operation } from "./operation.ts";
import { awaitedFromAdmin } from "./admin-approval.ts";
import type { TargetRow } from "./state.ts";
import { approversOf } from "./two-people.ts";
import { nextOpening } from "../../metal/pace/windows.ts";

export interface Progress {
  readonly events: readonly DomainEvent[];
  readonly blocker: Blocker | null;
}

const weekMs = 7 * 86_400_000;
const write = (...made: readonly DomainEvent[]): Progress => ({ events: made, blocker: null });
const waitFor = (why: string, command: string | null = null): Progress => ({ events: [], blocker: { why, command } });

/**
 * Two things can hold back targets that have not changed their node. A bar, such as a missing signature, keeps them from being prepared or
 * disturbed. A closed gate, such as a pause, a soak or a closed window, keeps them from being disturbed. A bar also closes the gate.
 */
export function advance(pass: Pass): Progress {
  const { world, operation } = pass;
  const { id, row } = operation;
  if (row.stopped === null) {
    const [failure] = operation.targets("failure");
    if (failure !== undefined) return write(stopped(id, "failed", `${failure.node}: ${failure.why}`));
    // The log may have lost orders that were carried out.
    if (isInherited(world, row.requested.index)) return write(stopped(id, "cancelled", "the cluster was recovered"));
    if (row.policy.approval && row.approved === null)
      return waitFor(missingApproval(pass), `aether operation approve ${id} ${row.digest}`);
  }
  // After a stop all active targets are evaluated, because the entry with the failure has left the other moves to this pass.
  const affected = pass.nodes !== undefined && row.stopped === null ? operation.activeFor?.(pass.nodes) : undefined;
  const preparing = operation.targets("preparing");
  const active = affected ?? operation.targets("active");
  if (row.stopped !== null && preparing.length + active.length === 0) return end(pass, endAfterStop(operation));
  // Targets of later waves go on preparing during a soak.
  if (row.stopped === null && !isSoaking(pass) && (isWaveOver(operation) || isCanaryDone(operation))) return closeWave(pass);
  const barred = row.stopped === null ? findBar(pass) : null;
  const gate = barred === null ? closedGate(pass, active) : withPause(barred, operation);
  const moves = [...preparing, ...active].map((target) => {
    const mustWait = target.state === "active" ? gate !== null : row.stopped !== null;
    return mustWait && !target.hasChanged ? interruptTarget(pass, target) : continueTarget(pass, target);
  });
  const mayPrepare = row.stopped === null && row.paused === null && barred === null;
  const prepared = mayPrepare ? prepareTargets(pass, preparing.length) : nobody;
  const admitted = gate === null && operation.count("queued", row.wave) > 0 ? admitTargets(pass) : nobody;
  const all = [...moves.filter((one) => one.is !== "waiting"), ...admitted.moves, ...prepared.moves];
  const failures = all.filter(({ is }) => is === "failure");
  return {
    events: failures.length > 0 ? fitEntry(failures) : [...(gate?.events ?? []), ...fitEntry(all)],
    blocker: gate?.blocker ?? admitted.blocker ?? prepared.blocker,
  };
}

function missingApproval({ world, operation: { row } }: Pass): string {
  if (row.policy.twoPeople !== true) return "it waits for an approval";
  const [first] = approversOf(world, row);
  return first === undefined
    ? "it waits for the approval of two people"
    : `${first} has approved it, and it waits for a second person`;
}

/** Whether `advance` would now disturb a queued target, or go on with these active ones that are unchanged. */
export function mayDisturb(pass: Pass, active: readonly TargetRow[] = []): boolean {
  const { world, operation } = pass;
  if (operation.count("failure") > 0 || isInherited(world, operation.row.requested.index)) return false;
  return closedGate(pass, active) === null && findBar(pass) === null;
}

export const stopped = (id: string, as: "failed" | "cancelled", why: string): DomainEvent =>
  events.OperationStopped.of(id, { as, why: cutWhy(why) });

const nobody: Admitted = { moves: [], blocker: null };

/** Why no target may even be prepared, or null. */
function findBar({ world, operation, now }: Pass): Progress | null {
  const { id, row, kind } = operation;
  const code = awaitedFromAdmin(world, operation);
  const blocker = kind.blocker?.(world, row.spec, now) ?? null;
  if (blocker !== null) return { events: [], blocker };
  if (code === null) return null;
  return waitFor(`it waits for an admin, since members would run ${code}`, `aether operation approve ${id} ${row.digest}`);
}

/** Why no target may be disturbed now, or null. */
function closedGate(pass: Pass, active: readonly TargetRow[]): Progress | null {
  const { operation, now } = pass;
  const { id, row } = pass.operation;
  if (row.stopped !== null) return waitFor("the nodes that were changed go on to their end");
  if (row.paused !== null) return pausedBy(operation);
  if (isSoaking(pass)) return waitFor(`wave ${row.wave + 1} soaks`);
  // Windows do not matter when no target of this wave is left to begin its change.
  if (operation.count("queued", row.wave) === 0 && active.every(({ hasChanged }) => hasChanged)) return null;
  const until = now < (row.deferredUntil ?? 0) ? (row.deferredUntil ?? 0) : nextOpening(row.policy.windows, now);
  if (until <= now) return null;
  const closed = waitFor(`no window is open: ${row.policy.windows.join("; ")}`);
  return until === row.deferredUntil ? closed : { ...closed, events: [events.OperationDeferred.of(id, { until })] };
}

const pausedBy = ({ id, row: { paused } }: Operation): Progress =>
  waitFor(`${paused?.by} has paused it${paused?.reason ? `: ${paused.reason}` : ""}`, `aether operation resume ${id}`);

/** A person who lifts only the bar would find that nothing moves, so the pause is named with it. */
function withPause(barred: Progress, operation: Operation): Progress {
  const pause = operation.row.paused === null ? null : pausedBy(operation).blocker;
  if (pause === null || barred.blocker === null) return barred;
  return waitFor(`${barred.blocker.why}; also, ${pause.why} (${pause.command})`, barred.blocker.command);
}

function prepareTargets(pass: Pass, preparing: number): Admitted {
  const { operation } = pass;
  const room = operation.row.policy.prepareAtOnce - preparing;
  const moves = new Array<Move>();
  let blocker: Blocker | null = null;
  for (const target of room > 0 && operation.count("pending") > 0 ? operation.queue("pending") : []) {
    const begun = beginTarget(pass, target);
    if (begun.is !== "waiting") moves.push(begun);
    else if (target.wave === operation.row.wave) blocker ??= nodeBlocker(target, begun.why);
    if (moves.length === room) break;
  }
  return { moves, blocker };
}

const isWaveOver = (operation: Operation): boolean =>
  (["pending", "preparing", "queued", "active"] as const).every((state) => operation.count(state, operation.row.wave) === 0);

/** Whether a node of this wave has taken the change and is done. A node that needed no change proves nothing. */
const hasProof = (operation: Operation): boolean =>
  operation.targets("done", operation.row.wave).some(({ hasChanged }) => hasChanged);

const isCanaryDone = (operation: Operation): boolean =>
  operation.row.needsCanary === true && operation.count("active") === 0 && hasProof(operation);

const isSoaking = ({ operation, now }: Pass): boolean => now < (operation.row.soakUntil ?? 0);

/**
 * Begins the soak, or after it checks the wave's nodes and begins the next wave. The last wave completes the operation without a soak. If
 * only the wave's canary is done, the same wave begins again.
 */
function closeWave(pass: Pass): Progress {
  const { operation, now } = pass;
  const { id, row } = pass.operation;
  const isOver = isWaveOver(operation);
  if (isOver && row.wave === row.waves.length - 1) return end(pass, "completed");
  const needsCanary = (row.needsCanary ?? row.policy.waves.length > 0) && !hasProof(operation);
  const next = events.OperationWaveBegun.of(id, { wave: row.wave + Number(isOver), ...(needsCanary && { needsCanary }) });
  if (row.policy.soakMs === 0 || operation.count("done", row.wave) === 0) return write(next);
  if (row.soakUntil === null) return write(events.OperationSoakBegun.of(id, { until: now + row.policy.soakMs }));
  const faults = operation.targets("done", row.wave).flatMap((target) => faultAfterSoak(pass, target) ?? []);
  return faults.length > 0 ? write(...fitEntry(faults)) : write(next);
}

function faultAfterSoak(pass: Pass, target: TargetRow): Move | null {
  const { world, operation } = pass;
  if (departureOf(world, operation.kind, target) !== null) return null;
  const fault = isLost(world, operation.kind, target.node)
    ? "its agent is lost"
    : (operation.kind.faultAfterSoak?.(contextOf(pass, target)) ?? null);
  return fault === null ? null : endTarget(pass, target, "needs-operator", `after the soak: ${fault}`);
}

function endAfterStop(operation: Operation): events.OperationEnd {
  if (operation.count("needs-operator") > 0) return "needs-operator";
  if (operation.row.stopped?.as === "cancelled") return "cancelled";
  return operation.count("rolled-back") > 0 ? "rolled-back" : "failed";
}

function end({ world, operation: { id, row, kind }, now }: Pass, as: events.OperationEnd): Progress {
  const ended = events.OperationEnded.of(id, { as, keptUntil: now + (kind.keptMs ?? weekMs) });
  return write(ended, ...(kind.onEnd?.(world, { id, spec: row.spec }, as) ?? []));
}

/** The first moves that fit into half an entry. The next pass finds the others again. */
export function fitEntry(moves: readonly Move[]): readonly DomainEvent[] {
  let bytes = 0;
  return moves.flatMap((move, at) => {
    bytes += JSON.stringify(move.events).length;
    return at === 0 || bytes <= entryBytesMax / 2 ? move.events : [];
  });
}
