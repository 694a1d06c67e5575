/** The alerts for an operation that has failed, and for one that waits for a person. */

import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { hasOwnDrain } from "./node-state.ts";
import { findOperation, type Catalog } from "./operation.ts";
import { advance } from "./runner.ts";
import { isSettled, operations, targetId, targets, type OperationRow, type TargetRow } from "./state.ts";

export const operationStopped: Condition<OperationRow> = {
  name: "operation-stopped",
  about: "a rollout or another operation has failed at a node and waits for a person, or has left one drained",
  severity: "warning",
  forMs: 0,
  recheckMs: 10_000,
  check(row, id, world) {
    // Things that such an operation has failed on are as they were, unless it says that they need an operator.
    if (row.stopped === null || (row.holds !== undefined && row.ended?.as !== "needs-operator")) return null;
    const newer = world.by(operations, "kind", row.kind).filter((one) => one.row.requested.index > row.requested.index);
    const isTaken = ({ node }: TargetRow): boolean =>
      newer.some((one) => world.get(targets, targetId(one.id, node)) !== undefined);
    const left = row.ended === null ? undefined : findLeftDrained(world, id, isTaken);
    const isReplaced = newer.length > 0 && world.by(targets, "state", `${id}/failure`).every((one) => isTaken(one.row));
    if (left === undefined && (row.stopped.as === "cancelled" || isReplaced)) return null;
    return {
      summary: `${row.kind} ${id} has stopped: ${left === undefined ? row.stopped.why : `${left.node}: ${left.why || "it is still drained"}`}`,
      next: { when: "to see why, and how to go on", command: `aether operation show ${id}` },
      needsPerson: true,
      ...(left !== undefined && {
        severity: "critical",
        alternatives: [{ when: "once that node is well", command: `aether node undrain ${left.node}` }],
      }),
    };
  },
};

export const operationBlocked = (catalog: Catalog): Condition<OperationRow> => ({
  name: "operation-blocked",
  about: "a rollout or another operation changes no node, and waits for one that is down, an approval or a signature",
  severity: "warning",
  forMs: 15 * 60_000,
  recheckMs: 10_000,
  dueTimes({ ended, soakUntil, deferredUntil }, id, world) {
    if (ended !== null) return [];
    return [soakUntil ?? [], deferredUntil ?? [], findOperation(world, catalog, id)?.kind.blockerTimes?.(world) ?? []].flat();
  },
  check(row, id, world, now) {
    const operation = row.ended === null && row.stopped === null && row.paused === null && findOperation(world, catalog, id);
    const blocker = operation && operation.count("active") === 0 && advance({ world, operation, now }).blocker;
    // A blocker without a command ends by itself: a closed window, a soak, another operation's turn.
    if (!blocker || blocker.command === null) return null;
    return {
      summary: `${row.kind} ${id} does not go on: ${blocker.why}`,
      next: { when: "to see how to go on", command: `aether operation show ${id}` },
      needsPerson: true,
    };
  },
});

/**
 * A target that the ended operation has left drained. It need not have begun: a retry or a newer operation takes over a drain, and may end
 * before the node's turn.
 */
const findLeftDrained = (world: World, id: string, isTaken: (target: TargetRow) => boolean): TargetRow | undefined =>
  world.by(targets, "operation", id).find(({ row }) => !isSettled(row) && hasOwnDrain(world, row) && !isTaken(row))?.row;
