/** The rejections that several verbs share (verbs.ts, wiping-verbs.ts). */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { MachineTx } from "./transaction.ts";
import type { Wait } from "./waits.ts";

export const wrongPhase = (tx: MachineTx, hint: string): Rejection =>
  reject("illegal_transition", `machine ${tx.id} is ${tx.row.phase}`, hint);

/** A verb that meets such a wait is refused, and is not remembered for later. */
export const mustWait = (tx: MachineTx, wait: Wait): Rejection =>
  reject("conflict", `machine ${tx.id} has to wait for ${wait.for}`, wait.next);

export const needsReason = (what: string): Rejection =>
  reject("invalid", `${what} needs a reason`, "say why with --reason TEXT: it stays in the history");
