/**
 * `restore`, for every kind of subject. It plans, asks, requests the jobs and follows them. Then it says what has become of the replaced
 * data and of the secrets, and waits until the volumes' users serve again.
 */
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { listUndatedWarnings } from "@aether/core/internal/storage/database/undated-text";
import type { Flag, Invocation } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { checkedSnapshot } from "./api.ts";
import { prepareWait } from "./await-users.ts";
import { generalFlags } from "./command-table.ts";
import { formatRestoredSecrets } from "./secrets-text.ts";
import type { Restore, RestoreWork, Subject, SubjectKind } from "./subject.ts";
import { carryOut } from "./work.ts";

/**
 * The sources besides a backup, each with the only flags that it takes. To ignore another, such as `--as`, would replace data that was to
 * stay as it is.
 */
const flagsOfSources = {
  undo: [...generalFlags, "dry-run"],
  "accept-partial": generalFlags,
  snapshot: [...generalFlags, "keep-definition"],
  aside: generalFlags,
};

/** The flags that each of these does not take. */
const conflicts = {
  backup: ["at"],
  now: ["backup", "at", "snapshot"],
  path: ["node"],
  to: ["node", "detach", "as", "keep-definition", "stopped"],
};

export async function restore<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  const { call } = subject;
  const given = listGivenFlags(call);
  refuseMixedFlags(call, given, kind.flagsWithSnapshot);
  const [, other] = Object.entries(kind.otherRestores).find(([flag]) => given.includes(flag)) ?? [];
  if (other !== undefined) return other(subject);
  const snapshot = call.text("snapshot");
  if (snapshot !== undefined) return replaceData(subject, await kind.planRevert(subject, checkedSnapshot(snapshot)));
  return replaceData(subject, await (given.includes("undo") ? kind.planUndo(subject) : kind.planRestore(subject)));
}

export async function replaceData(
  subject: Subject,
  { volumes, undoNeeds = volumes, plan, question, request }: Restore,
): Promise<void> {
  const { call, shell } = subject;
  if (listGivenFlags(call).includes("dry-run"))
    return printResult(call, shell, { volumes, plan }, `${plan}${question}\nnothing is changed`);
  // Only the question names the source and its time, and nobody is asked with --yes.
  shell.err(call.switched("yes") ? `${plan}${question}\n` : plan);
  await confirmByName(shell, question, subject.confirmation, call.switched("yes"));
  const awaitUsers = await prepareWait(subject, volumes);
  await followRestore(subject, { followStart: awaitUsers, ...(await request()) }, undoNeeds);
}

export async function followRestore(subject: Subject, work: RestoreWork, undoNeeds: readonly string[]): Promise<void> {
  const { shell } = subject;
  const jobs = await carryOut(subject, "restore", work);
  if (jobs === undefined) return;
  for (const warning of listUndatedWarnings(jobs)) shell.err(`warning: ${warning}\n`);
  shell.err(formatExcluded(jobs));
  shell.err(formatKept(subject, jobs, undoNeeds));
  shell.err(await formatRestoredSecrets(subject.api, jobs));
  await work.followStart?.(jobs);
  if (work.nextStep !== undefined) shell.err(`${work.nextStep}\n`);
}

function listGivenFlags(call: Invocation): readonly string[] {
  const isGiven = ({ name, kind }: Flag): boolean => {
    if (kind === "switch") return call.switched(name);
    return (kind === "duration" ? call.duration(name) : call.text(name)) !== undefined;
  };
  return call.command.flags.filter(isGiven).map(({ name }) => name);
}

function refuseMixedFlags(call: Invocation, given: readonly string[], withSnapshot: readonly string[] = []): void {
  const sources = { ...flagsOfSources, snapshot: [...flagsOfSources.snapshot, ...withSnapshot] };
  const refuse = (flag: string, other: string | undefined): void => {
    if (!given.includes(flag) || other === undefined) return;
    throw usage(`--${flag} and --${other} do not go together`, `see: aether ${call.command.path.join(" ")} --help`);
  };
  for (const [source, taken] of Object.entries(sources))
    refuse(
      source,
      given.find((flag) => flag !== source && !taken.includes(flag)),
    );
  for (const [flag, refused] of Object.entries(conflicts))
    refuse(
      flag,
      given.find((other) => refused.includes(other)),
    );
}

function formatExcluded(jobs: readonly JobShown[]): string {
  const lines = jobs.flatMap(({ volume, volumeName = volume, outcome: { excluded } }) => [
    ...(excluded?.kept ?? []).map((folder) => `note: the backup has left out ${printable(folder)}, which stays as it was\n`),
    ...(excluded?.missing ?? []).map(
      (folder) => `warning: the backup has left out ${printable(folder)}, and ${volumeName} does not have it now\n`,
    ),
  ]);
  return lines.join("");
}

function formatKept({ noun, name }: Subject, jobs: readonly JobShown[], undoNeeds: readonly string[]): string {
  const kept = jobs.flatMap(({ outcome }) => outcome.kept?.volumes ?? []);
  if (kept.length > 0 && undoNeeds.every((volume) => kept.includes(volume)))
    return `to undo this within a day: aether ${noun} restore ${name} --undo\n`;
  // A machine's only job is named after its first disk, and speaks for all.
  const warnings = jobs.map(({ volume, volumeName = volume, outcome }) => {
    const why = outcome.kept?.whyNot;
    return why === undefined
      ? ""
      : `warning: replaced data of ${jobs.length > 1 ? volumeName : name} is not kept: ${printable(why)}\n`;
  });
  const nameOf = (id: string): string => jobs.find(({ volume }) => volume === id)?.volumeName ?? id;
  const undos = kept.map((id) => `to undo a part of this within a day: aether volume restore ${nameOf(id)} --undo\n`);
  return [...warnings, ...undos].join("");
}
