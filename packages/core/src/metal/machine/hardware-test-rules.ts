/** The commands about hardware tests: the reports of an installer, and an operator's two answers to a failure. hardware-tests.ts has the rule. */
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { factText } from "../hardware/facts.ts";
import { testLimits } from "../install-protocol/hardware-tests.ts";
import { decided, forInstaller } from "./announce.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { failUnfinishedTests } from "./hardware-tests.ts";
import { machineTimes, testStartsMax } from "./limits.ts";
import { nextOrder } from "./orders.ts";
import type { MachineTx } from "./transaction.ts";
import { needsReason, wrongPhase } from "./verb-refusals.ts";
import { onMachine } from "./verbs.ts";

export const hardwareTestRules = [
  commands.ReportTestProgress.decidedBy(forInstaller(recordProgress)),
  commands.ReportTestResults.decidedBy(forInstaller(recordResults)),
  commands.TestMachine.decidedBy(onMachine(testAgain)),
  commands.AcceptMachine.decidedBy(onMachine(accept)),
];

const notOrdered = (tx: MachineTx): Rejection =>
  reject("stale", `machine ${tx.id} is not to run these tests now`, "ask for the order again");

function isOrdered(tx: MachineTx, suite: string): boolean {
  const order = nextOrder(tx);
  return order.order === "test" && order.digest === suite;
}

function recordProgress(tx: MachineTx, { key, suite, part, percent }: typeof commands.ReportTestProgress.Type): Decision {
  if (!isOrdered(tx, suite)) return notOrdered(tx);
  const { tests } = tx.row;
  const running = tests?.state === "running" ? tests : undefined;
  const isSameBoot = running?.boot === key;
  if (running !== undefined && !isSameBoot && running.starts >= testStartsMax) {
    failUnfinishedTests(tx, "restarted");
    return decided(tx, { refused: notOrdered(tx) });
  }
  // Progress within a part is recorded only now and then. That moves the deadline, and keeps the log short.
  const isRecent = isSameBoot && running.part === part && tx.now < running.at + machineTimes.stepRecordMs;
  if (!isRecent) tx.add(events.MachineTestProgressed.of(tx.id, { boot: key, suite, part, percent }));
  return decided(tx);
}

function recordResults(tx: MachineTx, { suite, results }: typeof commands.ReportTestResults.Type): Decision {
  const { tests, inventory } = tx.row;
  // The answer to the first call was lost.
  if (tests?.state === "done" && tests.suite === suite && tests.inventory === inventory?.digest) return decided(tx);
  // After `machine test` the state is `due` until a run begins, so the results of the run before it are refused.
  if (!isOrdered(tx, suite) || tests?.state !== "running" || inventory === null) return notOrdered(tx);
  const cleaned = results.map((result) => ({ ...result, text: factText(result.text, testLimits.textChars) }));
  tx.add(events.MachineTested.of(tx.id, { inventory: inventory.digest, suite, results: cleaned }));
  return decided(tx);
}

/** The facts are read again first, because a cable or a disk may have been changed. */
function testAgain(tx: MachineTx): Decision {
  const { phase, serves, tests } = tx.row;
  if (serves) return wrongPhase(tx, `tests run before an installation; to wipe and test it: aether machine release ${tx.id}`);
  if (phase === "failed") return wrongPhase(tx, `first: aether machine inspect ${tx.id}`);
  if (phase !== "inspected" && phase !== "commissioned") return wrongPhase(tx, "only a machine without a plan is tested");
  if (tests === undefined)
    return reject("conflict", `machine ${tx.id} has not booted an image that can test it`, "make one: aether image build");
  if (phase === "commissioned") tx.add(events.MachineUnassigned.of(tx.id, { reason: "an operator has it tested again" }));
  tx.add(events.MachineTestsRequested.of(tx.id, {}));
  tx.add(events.MachineInspectionRequested.of(tx.id, {}));
  return decided(tx);
}

/** It gives no consent to wipe. It also ends tests that have not finished. */
function accept(tx: MachineTx, { reason }: typeof commands.AcceptMachine.Type): Decision {
  if (reason.trim() === "") return needsReason("accepting a machine without passed tests");
  const { phase, tests, inventory } = tx.row;
  if (tests?.state === "accepted" && tests.inventory === inventory?.digest) return decided(tx);
  if (phase === "failed") return wrongPhase(tx, `first: aether machine inspect ${tx.id}`);
  if (phase !== "inspected" || inventory === null) return wrongPhase(tx, "hardware tests hold only a machine that is inspected");
  tx.add(events.MachineAccepted.of(tx.id, { inventory: inventory.digest, reason }));
  return decided(tx);
}
