import { repeatPlan, type LossConsent } from "@aether/core/internal/storage/backup/restore-consent";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { clientOf, once } from "../../base/context/api.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatRestoredSecrets } from "../../storage/backup/secrets-text.ts";
import { findSnapshot, formatLeftOutDisks, readSnapshots } from "./snapshots.ts";
import { countText, findCause, followSet, leftOutText, partialHint, readSets, withTarget, type Target } from "./target.ts";
import { formatSetRestorePlan, planUndo } from "@aether/core/internal/storage/backup/sets/plan-text";
import { prepareWait } from "../../storage/backup/await-users.ts";
import { chooseSet } from "./choose.ts";

interface Choice {
  readonly source: { readonly backup: string; readonly undo?: true } | { readonly snapshot: string };
  readonly what: string;
  readonly volumes: readonly string[];
  /** What becomes of the present data, for people. */
  readonly plan: string;
  readonly consent: LossConsent;
}

/** `aether app restore NAME`. */
export const run = withTarget(restoreApplication);

export async function restoreApplication(target: Target): Promise<void> {
  const { api, call, shell, application, scope, name } = target;
  refuseMixedSources(target);
  const sets = await readSets(target);
  if (call.switched("accept-partial")) return acceptPartial(target, sets);
  const { source, what, volumes, plan, consent } = await chooseSource(target, sets);

  shell.err(plan);
  const question = `this replaces the data of ${countText(volumes)} of ${name} with ${what}, and stops their instances meanwhile`;
  await confirmByName(shell, question, name, call.switched("yes"));
  const awaitInstances = await prepareWait(target, volumes);
  const { applicationBackups } = clientOf(api);
  const { answer } = await ("snapshot" in source
    ? applicationBackups.revert(application, once({ body: { ...scope, ...source, ...consent } }))
    : applicationBackups.restore(application, once({ body: { ...scope, ...source, ...consent } })));
  if (call.switched("detach"))
    return printResult(call, shell, answer, `the restore of ${name} is requested; see: aether volume job list`);

  const jobs = await followSet(target, "restore", answer.jobs);
  await requireRestored(target, jobs);
  printResult(call, shell, { id: answer.id, ...source, jobs }, `${name} is restored from ${what}: ${countText(jobs)}`);
  shell.err(keptText(jobs, name, sets));
  shell.err(formatRestoredSecrets(jobs.map(({ outcome }) => outcome)));
  await awaitInstances();
}

function refuseMixedSources({ call }: Target): void {
  const switched = ["undo", "accept-partial"].filter((flag) => call.switched(flag));
  const [first, second] = [...switched, ...["snapshot", "backup", "at"].filter((flag) => call.text(flag) !== undefined)];
  if (second !== undefined) throw usage(`--${first} and --${second} do not go together`, "see: aether app restore --help");
}

function refuseBy(obstacle: SetShown["obstacle"]): void {
  if (obstacle !== null) throw new Failure(exit.rejected, obstacle.message, obstacle.hint, "conflict");
}

async function chooseSource(target: Target, sets: SetsShown): Promise<Choice> {
  const snapshot = target.call.text("snapshot");
  if (snapshot !== undefined) return chooseSnapshot(target, snapshot);
  const choice = target.call.switched("undo") ? chooseUndo(target, sets) : await chooseBackup(target, sets);
  refuseBy(sets.obstacle);
  return choice;
}

async function chooseSnapshot(target: Target, snapshot: string): Promise<Choice> {
  const shown = await readSnapshots(target);
  const { at, volumes, obstacle } = findSnapshot(target, shown, snapshot);
  refuseBy(obstacle);
  const plan = formatSetRestorePlan(shown.volumes, volumes, at) + formatLeftOutDisks(shown);
  const consent = repeatPlan(shown.volumes, volumes);
  return { source: { snapshot }, what: `snapshot ${snapshot} of ${momentText(at)}`, volumes, plan, consent };
}

/** The request names one backup, so that a later one cannot take the place of the one that was confirmed. */
async function chooseBackup(target: Target, sets: SetsShown): Promise<Choice> {
  const found = await chooseSet(target, sets);
  refuseBy(found.obstacle);
  const holds = found.oneMoment ? "one moment" : "several moments";
  const origin = found.madeFor === undefined ? "" : `, made for the application ${printable(found.madeFor)}`;
  // Choosing the backup may have read the repository for the first time, so the volumes' last backups are asked for again.
  const known = await readSets(target);
  const volumes = found.volumes.map(({ volume }) => volume);
  const dataAt = found.madeFor === undefined ? found.at : undefined;
  return {
    source: { backup: found.id },
    what: `backup ${found.id} of ${momentText(found.at)} (${holds}${origin})`,
    volumes,
    plan: formatSetRestorePlan(known.volumes, volumes, dataAt) + leftOutText(known, "the restore does not change"),
    consent: repeatPlan(known.volumes, volumes),
  };
}

function chooseUndo({ name }: Target, sets: SetsShown): Choice {
  const { undo } = sets;
  if (undo === null)
    throw new Failure(
      exit.notFound,
      `not all volumes of ${name} have the data that a restore has replaced; that is kept for a day, or is on a node that must return first`,
      `for its backups: aether app backup list ${name}`,
    );
  const { volumes, plan } = planUndo(sets);
  return {
    source: { backup: undo.id, undo: true },
    what: `what they held until ${momentText(undo.at)}`,
    volumes,
    plan,
    consent: repeatPlan(sets.volumes, volumes),
  };
}

async function requireRestored(target: Target, jobs: readonly JobShown[]): Promise<void> {
  const cause = findCause(jobs);
  if (cause === undefined) return;
  const { name } = target;
  const { restoring } = await readSets(target);
  if (restoring.length === 0)
    throw new Failure(exit.failed, `${name} is not restored, and no data was replaced: ${cause}`, "see: aether volume job list");
  throw new Failure(
    exit.failed,
    `the restore of ${name} has failed, and its instances stay stopped: ${cause}`,
    partialHint(name),
  );
}

function keptText(jobs: readonly JobShown[], name: string, { unfilled = [] }: SetsShown): string {
  const undoable = jobs.filter(({ volume, outcome }) => outcome.kept?.volumes.includes(volume) === true);
  if (jobs.every((job) => undoable.includes(job) || unfilled.includes(job.volume)))
    return `to undo this within a day: aether app restore ${name} --undo\n`;
  const warnings = jobs.map(({ volume, outcome: { kept } }) =>
    kept?.whyNot === undefined ? "" : `warning: the replaced data of ${volume} is not kept: ${printable(kept.whyNot)}\n`,
  );
  const undos = undoable.map(({ volume }) => `to undo a part of this within a day: aether volume restore ${volume} --undo\n`);
  return [...warnings, ...undos].join("");
}

async function acceptPartial({ api, call, shell, application, scope, name }: Target, { restoring }: SetsShown): Promise<void> {
  for (const { volume, state } of restoring)
    shell.err(`${volume} ${state === "succeeded" ? "is restored" : "may have its old data"}\n`);
  await confirmByName(
    shell,
    `this starts the instances of ${name} on data that may not fit together`,
    name,
    call.switched("yes"),
  );
  const { changed } = await clientOf(api).applicationBackups.accept(application, once({ body: scope }));
  printResult(call, shell, { name, changed }, changed ? `the instances of ${name} may start` : `no restore holds ${name} back`);
}
