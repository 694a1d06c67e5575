/** The linearizability check at the end of a run, over the operations of clients and restores. */
import type { Client, RequestedOperation } from "./client.ts";
import type { RestoreCall, Restorer } from "./restorer.ts";
import type { History } from "../../../checks/history.ts";
import { checkLinearizable, type LinearizabilityResult, type Operation } from "../../../checks/linearizability.ts";
import { Violation } from "../../../checks/violation.ts";

/** Settles an unanswered operation by the log. Either it never happened (null), or it took effect before the first member applied it. */
export function closed(history: History, operation: RequestedOperation): RequestedOperation | null {
  if (operation.result.outcome !== "unknown") return operation;
  const index = history.effects.get(operation.request);
  if (index === undefined) return null;
  return { ...operation, answeredAt: history.committed.get(index)?.appliedAt ?? Infinity };
}

/** A restore that was applied is a write of each setting that it brings back, and a removal of each that it takes away. */
export function restoreOperations(history: History, { id, calledAt, answeredAt }: RestoreCall): Operation[] {
  const applied = history.restores.applied.get(id);
  if (applied === undefined) return [];
  const appliedAt = history.committed.get(applied.index)?.appliedAt ?? Infinity;
  const when = { calledAt, answeredAt: Math.min(answeredAt, appliedAt) };
  // Only the clients' settings (k0, k1, …) have a complete history to check against.
  const theirs = applied.settings.filter((setting) => /^k\d+$/.test(setting.id));
  return theirs.map(({ id: key, version, value }): Operation => {
    const result = { outcome: "done", version } as const;
    return version === 0
      ? { key, call: { op: "remove" }, result, ...when }
      : { key, call: { op: "write", value: value as number }, result, ...when };
  });
}

export function describe(outcome: Exclude<LinearizabilityResult, { verdict: "linearizable" }>): string {
  if (outcome.verdict === "unknown") return `${outcome.key}: given up after ${outcome.tried} configurations`;
  const stuck = outcome.stuck.map(({ call, result }) => `${JSON.stringify(call)} → ${JSON.stringify(result)}`);
  return `${outcome.key}: after ${outcome.placed} operations none of these can follow: ${stuck.join(" | ")}`;
}

/** Throws unless the clients' and restorers' histories are linearizable. */
export function checkHistories(history: History, clients: readonly Client[], restorers: readonly Restorer[]): void {
  const asked = clients.flatMap(({ operations }) => operations.map((operation) => closed(history, operation)));
  const restored = restorers.flatMap(({ calls }) => calls.flatMap((call) => restoreOperations(history, call)));
  const outcome = checkLinearizable([...asked.filter((operation) => operation !== null), ...restored]);
  if (outcome.verdict !== "linearizable") throw new Violation("linearizability", describe(outcome));
}
