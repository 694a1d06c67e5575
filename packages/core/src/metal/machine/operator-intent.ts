/** Records what an operator wants of a machine: a class, a request, and the consent to wipe. advance.ts acts on these records. */
import type { DiskWipe } from "../objects/disks.ts";
import { resolveClass } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { ownLabels } from "./assignment.ts";
import type { InstallMachine } from "./commands.ts";
import * as events from "./events.ts";
import { agentOf, drainNode, isNodeDrained } from "./its-node.ts";
import { ownConsent } from "./plans.ts";
import type { MachineTx } from "./transaction.ts";

/** The fields of a verb's command. Each verb has some of them. */
export type VerbOptions = Omit<typeof InstallMachine.Type, "type">;

/** Whether the operator names a class, a pool or a node name, in place of the enrollment rules. */
export const hasChoice = (options: VerbOptions): boolean => (options.class ?? options.pool ?? options.node) !== undefined;

/**
 * Records the class, pool and node name that the operator has given. The machine keeps its present value for each that is left out.
 *
 * With `keepsProfile`, a choice is recorded even if none is given, and the class, pool and labels of the node's agent come first among the
 * present values. A reinstalled machine so stays the node that it was, whatever the enrollment rules say today.
 */
export function recordChoice(tx: MachineTx, options: VerbOptions, { keepsProfile }: { keepsProfile: boolean }): Rejection | null {
  if (!keepsProfile && !hasChoice(options)) return null;
  const { assignment, choice: earlierChoice } = tx.row;
  const agentProfile = keepsProfile ? agentOf(tx)?.profile : undefined;
  const present = agentProfile ?? assignment ?? earlierChoice;
  const className = options.class ?? present?.class;
  if (className === undefined) return reject("invalid", `machine ${tx.id} has no class yet`, "name one with --class");
  // `resolveClass` returns a message if the class does not exist, has no install profile, or names an object that does not exist.
  const resolved = resolveClass(tx.world, className);
  if (typeof resolved === "string")
    return reject("conflict", resolved, "name another with --class; aether fleet list class shows them");
  const choice = {
    class: className,
    pool: options.pool ?? present?.pool ?? "default",
    labels: ownLabels(tx, present),
    node: options.node ?? assignment?.node ?? earlierChoice?.node ?? null,
  };
  if (!isSameJson(choice, earlierChoice)) tx.add(events.MachineClassChosen.of(tx.id, choice));
  // `MachineUnassigned` voids approval and consent. It is added here, so that it precedes those which the verb is about to record.
  if (tx.row.phase === "commissioned") tx.add(events.MachineUnassigned.of(tx.id, { reason: "an operator has chosen its class" }));
  return null;
}

/** Records a request in place of any earlier one, and drains the node if it is on duty and is no member. */
export function recordRequest(tx: MachineTx, purpose: events.Purpose, force: boolean, reason: string): void {
  // An earlier request has drained the node itself, so only that request knows whether the node was drained before.
  const wasDrained = tx.row.request?.wasDrained ?? isNodeDrained(tx);
  tx.add(events.MachineRequestMade.of(tx.id, { purpose, reason, force, wasDrained }));
  drainNode(tx, `${purpose} of machine ${tx.id}`);
  if (tx.row.phase === "active") tx.add(events.MachineDrainStarted.of(tx.id, {}));
}

/**
 * Records the operator's consent to these wipes, whatever the disks hold. If the command lists the disks that the operator was shown, a
 * wipe of any other disk is refused. A command without that list consents to all.
 */
export function recordConsent(tx: MachineTx, wipes: readonly DiskWipe[], { disks: shownDisks }: VerbOptions): Rejection | null {
  const consent = ownConsent(tx, wipes);
  if (shownDisks !== undefined && consent.disks.some((id) => !shownDisks.includes(id)))
    return reject(
      "stale",
      `machine ${tx.id} would have other disks wiped: ${consent.disks.join(", ")}`,
      `see: aether fleet enrollment explain ${tx.id}`,
    );
  tx.add(events.WipeConsented.of(tx.id, consent));
  return null;
}
