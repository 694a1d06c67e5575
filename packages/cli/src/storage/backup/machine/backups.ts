/** A machine's backups: making, listing and drilling them. */
import { shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { splitEnding } from "@aether/core/internal/workloads/names/words";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { parentOf } from "@aether/core/internal/storage/job/state";
import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { exit, Failure } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { parseBackupId, readSeries } from "../choose.ts";
import type { Listing, Work } from "../subject.ts";
import { oneJob } from "../work.ts";
import { captureText, formatAttachedVolumes, requireOneInstance, type Machine } from "./machine.ts";
import { holdsText, withSource } from "./source.ts";

export async function backUp(machine: Machine): Promise<Work> {
  const { api, shell, name, workload } = machine;
  const { answer } = await clientOf(api).vmBackups.create(await requireOneInstance(machine), once());
  shell.err(await formatAttachedVolumes(machine, "is not in this backup, and has backups of its own"));
  const { volumes, vm } = (await readWorkload(api, workload)).spec.template;
  if (!volumes.some(({ path }) => path === "/"))
    shell.err("note: the root disk is no volume, so the backup has only its image\n");
  if (vm?.tpmKey !== undefined)
    shell.err(`note: no backup has the secrets that you set, and the TPM opens only with ${printable(vm.tpmKey)}\n`);
  return oneJob(answer.job, ({ outcome: { backup, capture, readBytes = 0 }, backupId = backup?.id }) => {
    const sizes = `${bytesText(backup?.bytes ?? 0)}, ${bytesText(readBytes)} read, ${bytesText(backup?.addedBytes ?? 0)} new`;
    return `backup ${backupId} of ${name}: ${sizes} (${capture && captureText(capture)})`;
  });
}

export function listBackups(machine: Machine): Promise<Listing> {
  return withSource(machine, async (source) => {
    const isRead = source.catalog === undefined || machine.call.switched("refresh");
    const { backups, others: series } = isRead ? await readSeries(machine, source) : { backups: source.known, others: [] };
    const others = series.map(parentOf);
    const { nextBackupAt = null, lastDrill = null, nextDrillAt = null, problems = [] } = source.catalog ?? {};
    const notes: string[] = [];
    if (nextBackupAt !== null) notes.push(`the next is due ${momentText(nextBackupAt)}`);
    if (lastDrill !== null)
      notes.push(
        `${lastDrill.state === "failed" ? "warning: " : ""}${momentText(lastDrill.endedAt ?? 0)}: ${drillText(lastDrill)}`,
      );
    if (nextDrillAt !== null) notes.push(`the next drill is due ${momentText(nextDrillAt)}`);
    if (others.length > 0) notes.push(`note: the repository also has backups of ${others.join(", ")}`);
    notes.push(...problems.map((problem) => `warning: ${machine.name}: ${problem}`));
    return {
      json: { instance: machine.name, backups, others, nextBackupAt, lastDrill, nextDrillAt },
      rows: backups.map((backup) => ({ ...backup, id: shownBackupId(backup), holds: holdsText(backup) })),
      mayBeStale: !isRead,
      notes: notes.map((line) => `${line}\n`).join(""),
    };
  });
}

/** A machine's backup is verified by booting it. */
export async function drill(machine: Machine): Promise<Work> {
  const instance = await requireOneInstance(machine);
  const backup = parseBackupId(machine);
  const { answer } = await clientOf(machine.api).vmBackups.drill(
    instance,
    once({ body: backup === undefined ? {} : { backup } }),
  );
  const explain = ([job]: readonly JobShown[], failure: Failure): Failure => {
    const tried = job?.outcome.drill?.backup;
    if (job?.state !== "failed" || tried === undefined) return failure;
    return new Failure(
      exit.failed,
      drillText(job),
      `to look at it: aether workload restore ${machine.fullName}${splitEnding(instance).ending} --backup ${job.backupId ?? tried} --as NAME`,
    );
  };
  return { ...oneJob(answer.job, drillText), explain };
}

function drillText({ state, node, outcome: { drill: tried, fault = "" }, backupId = tried?.backup }: JobShown): string {
  if (state !== "succeeded") return `the drill${tried === undefined ? "" : ` of backup ${backupId}`} failed: ${printable(fault)}`;
  return `backup ${backupId} passed its drill on ${node}, ${Math.ceil((tried?.bootMs ?? 0) / 1_000)} s after the guest's start`;
}
