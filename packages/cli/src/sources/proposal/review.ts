/** `aether proposal show|approve`. */
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { askForConsent, confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, refused } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followChanges } from "../plan.ts";
import { requireAnswers } from "../plan-checks.ts";
import { planTimeoutMs, readProposal } from "./requests.ts";
import { formatProposal } from "./text.ts";

export const show: Run = async (call, shell) => {
  const proposal = await withConnection(call, shell, ({ api }) => readProposal(api, call.arg("id")));
  printResult(call, shell, proposal, formatProposal(proposal));
  const { refusal } = proposal;
  if (refusal !== null) shell.err(`note: ${printable(`${refusal.message}; ${refusal.hint}`)}\n`);
  return exit.done;
};

export const approve: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const proposal = await readProposal(connection.api, call.arg("id"));
    const { id, author, revision, plan, refusal, state } = proposal;
    // With -o json the standard output has the result alone. Whoever is asked must still see what they agree to.
    shell[call.output === "json" ? "err" : "out"](`${formatProposal(proposal)}\n\n`);
    if (refusal !== null) throw refused({ ...refusal, message: printable(refusal.message) });
    if (plan === null) throw new Failure(exit.rejected, `proposal ${id} is ${state} already`, "see: aether proposal list");

    requireAnswers(plan, call, shell);
    const consent = await askForConsent(shell, plan.stakes, confirmedVolumes(call));
    await confirm(shell, "this applies the plan in your name", call.switched("yes"));
    const written = await clientOf(connection.api).proposals.approve(id, once({ body: consent, timeoutMs: planTimeoutMs }));
    const { index } = written;
    printResult(call, shell, { id, author, revision, index }, `applied proposal ${id} of ${author} in entry ${index}`);
    if (!call.switched("detach")) await followChanges(plan.changes, written, { connection, call, shell });
    return exit.done;
  });
