import { randomUUID } from "node:crypto";
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { Consent } from "@aether/core/internal/cluster/consent/commands";
import { clientOf, type RestorePlan, type RestoreAnswer } from "../../base/context/api.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { readOutages, awaitServing } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { askForSuspendedSources } from "../../sources/git/after-restore.ts";
import { askForUnreadable } from "../../workloads/secret/unreadable.ts";
import { listLooseEnds, lookUpLooseNames, renderLooseEnds } from "../../base/repository/not-restored.ts";
import { askForConsent, confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { isEmpty, renderPlan } from "./plan-text.ts";
import { parseSource, thingsMax, thingsShown, type Source } from "./source.ts";
import { watchRestore } from "./watch-restore.ts";

interface Applied {
  readonly plan: RestorePlan;
  readonly done: RestoreAnswer;
  readonly before: readonly Outage[];
}

const waitMs = 600_000;
/** A plan is made again if others write while a person reads it. After so many plans the command gives up. */
const plansMax = 5;
const keepAdvice = "to restore only other things, name them with --only KIND/NAME";

/** `aether backup restore`: plan, ask, do what was shown. */
export const run: Run = async (call, shell) => {
  const source = parseSource(call, Date.now());
  if (!call.switched("dry-run") && !call.switched("yes") && !shell.inIsTerminal) {
    const hint = "look with --dry-run, then add --yes";
    throw new Failure(exit.rejected, "a restore changes the cluster, and there is no terminal to confirm it on", hint);
  }
  const connection = await connect(call, shell);
  try {
    return await restore(call, shell, connection, source);
  } finally {
    connection.close();
  }
};

async function restore(call: Invocation, shell: Shell, connection: Connection, asked: Source): Promise<number> {
  let source = asked;
  for (let plans = 1; ; plans++) {
    const plan = await fetchPlan(call, connection, source);
    // HEAD and a time are resolved only once, to a commit or an index, so that the restore and any later plan use the source that was shown.
    source = plan.source.commit === undefined ? { atIndex: plan.source.index } : { commit: plan.source.commit };
    const json = call.output === "json";
    if (call.switched("dry-run")) {
      shell.out(json ? `${JSON.stringify(plan)}\n` : `${formatPlan(plan, shell)}nothing was changed\n`);
      return exit.done;
    }
    if (isEmpty(plan)) {
      const nothing = { restore: "", index: plan.index, before: plan.index, things: 0, kept: plan.kept, source: plan.source };
      const notBack = listLooseEnds(plan, await lookUpLooseNames(connection.api, plan));
      const text = `${formatPlan(plan, shell)}nothing to do\n${renderLooseEnds(notBack, contextFlag(call))}`;
      shell.out(json ? `${JSON.stringify({ ...nothing, ...(notBack.length > 0 && { notBack }) })}\n` : text);
      if (!call.switched("detach")) await awaitServing(connection.api, shell, { withinMs: 0 });
      return exit.done;
    }
    const shown = formatPlan(plan, shell);
    // With -o json stdout has one line, what came of it; the plan is for the person who is asked.
    if (json) shell.err(shown);
    else shell.out(shown);
    const consent = await askForConsent(shell, plan.stakes, confirmedVolumes(call), () => [keepAdvice]);
    await confirm(shell, `this changes ${counted(countChanges(plan), "thing")}`, call.switched("yes"));
    try {
      const before = (await orNull(readOutages(connection.api))) ?? [];
      const done = await apply(call, shell, connection, source, plan, consent);
      await finish(call, shell, connection, { plan, done, before });
      return exit.done;
    } catch (error) {
      // "stale" says that the approved plan no longer fits the cluster. Only then is the person shown a new one.
      if (!(error instanceof Failure) || error.reason !== "stale" || call.switched("yes")) throw error;
      const hint = "something keeps writing (see: aether events); stop it, or restore with --yes";
      if (plans >= plansMax) throw new Failure(error.code, error.message, hint, error.reason);
      shell.err("the cluster has changed since this was planned; the plan is now:\n");
    }
  }
}

/** The result is printed before the wait, so that a person who interrupts the wait has the command for the undo. */
async function finish(call: Invocation, shell: Shell, { api }: Connection, { plan, done, before }: Applied): Promise<void> {
  const json = call.output === "json";
  const isDetached = call.switched("detach");
  // The wait follows the deployments, and names those that have not ended.
  const notBack = listLooseEnds(
    { ...plan, kept: done.kept, ...(!isDetached && { deployments: [] }) },
    await lookUpLooseNames(api, plan),
  );
  if (!json) shell.out(doneText(plan, done, notBack, call));
  shell.err(await askForUnreadable(api));
  shell.err(await askForSuspendedSources(api));
  const { down } = isDetached ? { down: [] } : await awaitServing(api, shell, { before, withinMs: call.duration("timeout") });
  if (json)
    shell.out(`${JSON.stringify({ ...done, ...(notBack.length > 0 && { notBack }), ...(down.length > 0 && { down }) })}\n`);
}

export function fetchPlan(call: Invocation, connection: Connection, source: Source): Promise<RestorePlan> {
  const limit = call.output === "json" ? thingsMax : thingsShown;
  const body = { ...source, only: call.texts("only"), limit };
  return clientOf(connection.api).backups.plan({ body, timeoutMs: call.duration("timeout") ?? waitMs });
}

/** The plan's digest goes along, so that only what a person has approved is done. With --yes nobody has read it. */
async function apply(
  call: Invocation,
  shell: Shell,
  connection: Connection,
  source: Source,
  plan: RestorePlan,
  consent: Consent,
) {
  const progress = follow(shell);
  const watching = await watchRestore(connection.context, plan.index, (text) => progress.inform(text));
  try {
    const body = { ...source, only: call.texts("only"), ...(!call.switched("yes") && { plan: plan.digest }) };
    const timeoutMs = call.duration("timeout") ?? waitMs;
    return await clientOf(connection.api).backups.restore({
      body: { ...body, ...consent },
      idempotencyKey: randomUUID(),
      timeoutMs,
    });
  } finally {
    watching.stop();
    progress.end();
  }
}

const countChanges = ({ created, changed, removed }: RestorePlan): number => created + changed + removed;

function formatHeading({ source }: RestorePlan): string {
  const of = source.commit === undefined ? "the log" : `commit ${shortCommit(source.commit)}`;
  return `back to index ${source.index}, ${momentText(source.at)} (${humanDuration(Math.max(0, Date.now() - source.at))} ago), from ${of}:\n`;
}

/** The `--context` of this call, for the commands that are suggested to the user. */
const contextFlag = (call: Invocation): string =>
  call.text("context") === undefined ? "" : ` --context ${call.text("context")}`;

function doneText(plan: RestorePlan, done: RestoreAnswer, notBack: readonly LooseEnd[], call: Invocation): string {
  const kept = done.kept.length === 0 ? "" : `, ${done.kept.length} kept`;
  const same = contextFlag(call);
  // A restore of everything would keep a secret that belongs to a volume, so the undo must name it too.
  const hasHeldSecret = plan.revertedSecrets?.some(({ heldBy }) => heldBy !== undefined) === true;
  const only = hasHeldSecret ? call.texts("only").map((pattern) => ` --only ${shellWord(pattern)}`) : [];
  return (
    `restored ${counted(done.things, "thing")} at index ${done.index}${kept}\n` +
    renderLooseEnds(notBack, same) +
    `undo: aether backup restore --at-index ${done.before}${only.join("")}${same}\n`
  );
}

const formatPlan = (plan: RestorePlan, { paint }: Shell): string => formatHeading(plan) + renderPlan(plan, paint);
