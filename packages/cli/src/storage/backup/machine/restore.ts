/** `aether workload restore NAME`: in place, or as a new workload. The latter also serves a cluster that does not have the machine. */
import { consentToLoss } from "@aether/core/internal/storage/backup/restore-consent";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { withoutFirstImages } from "@aether/core/internal/storage/job/machine-files";
import { keysNotCloned } from "@aether/core/internal/storage/backup/sets/machine/clone-spec";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { secretPathsOf } from "@aether/core/internal/workloads/spec/secrets";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { isReader } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, once } from "../../../base/context/api.ts";
import { orNull, readWorkload } from "../../../base/placement/read.ts";
import type { Flag, Invocation, Run } from "../../../base/terminal/command.ts";
import { confirmByName } from "../../../base/terminal/confirm.ts";
import { Failure, usage } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { withMachine, awaitJob, noteAttachedVolumes, type MachineSession } from "./api.ts";
import { finishRestore, type RequestedRestore } from "./finish-restore.ts";
import { readCatalog } from "../api.ts";
import { readContents, uploadBootFiles, type Chosen, type Contents } from "./contents.ts";
import { restoreFiles } from "./files.ts";
import { chooseBackup, holdsText, withSource } from "./source.ts";
import { run as revert } from "./revert.ts";
import { run as undoRestore } from "./undo.ts";
import { formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";

interface Requested {
  readonly workload: string;
  readonly written: RequestedRestore;
}

export const run: Run = (call, shell) => {
  if (call.switched("undo")) {
    refuseOtherFlags(call, "undo");
    return undoRestore(call, shell);
  }
  if (call.text("snapshot") === undefined) return restoreBackup(call, shell);
  refuseOtherFlags(call, "snapshot", "keep-definition");
  return revert(call, shell);
};

/** The other flags are about backups. To ignore one such as `--as` would replace a machine that was to stay as it is. */
function refuseOtherFlags(call: Invocation, source: string, ...options: readonly string[]): void {
  const allowed = new Set([source, ...options, "yes", "detach", "timeout"]);
  const isGiven = ({ name, kind }: Flag): boolean => (kind === "switch" ? call.switched(name) : call.text(name) !== undefined);
  const other = call.command.flags.find((flag) => !allowed.has(flag.name) && isGiven(flag));
  if (other !== undefined)
    throw usage(`--${source} and --${other.name} do not go together`, "see: aether workload restore --help");
}

const restoreBackup = withMachine(async (session) => {
  const { call } = session;
  if ((call.text("path") ?? call.text("to")) !== undefined) return restoreFiles(session);
  refuseWrongFlags(session);
  const { workload, written, what } = await withSource(session, async (source) => {
    const backup = await chooseBackup(session, source);
    const chosen = { session, source, backup: backup.id };
    const text = `backup ${backup.id} of ${momentText(backup.at)} (${holdsText(backup)})`;
    const contents = await readContents(chosen);
    const isInPlace = source.catalog !== undefined && call.text("as") === undefined;
    return { ...(await (isInPlace ? restoreInPlace(chosen, contents, text) : restoreAsNew(chosen, contents))), what: text };
  });
  const isNew = call.text("as") !== undefined || call.text("repository") !== undefined;
  const isDone = await awaitJob({ ...session, workload }, written.answer.job).catch(async (error: unknown) => {
    throw isNew ? await removeIfEmpty(session, workload, written.answer.job, error) : error;
  });
  if (isDone) await finishRestore({ ...session, workload }, written, (node) => `${workload} on ${node} is restored from ${what}`);
});

/** A new workload whose restore has failed before it got a disk is of no use, and its name is needed for the next try. */
async function removeIfEmpty({ api }: MachineSession, workload: string, job: string, error: unknown): Promise<unknown> {
  const hasFailed = (await orNull(clientOf(api).volumeBackups.job(job)))?.state === "failed";
  // The cluster refuses this purge if the workload has a volume.
  const isRemoved =
    hasFailed && (await orNull(clientOf(api).workloads.remove(workload, once({ body: { purge: true } })))) !== null;
  return isRemoved && error instanceof Failure ? new Failure(error.code, error.message, "nothing was changed; try again") : error;
}

function refuseWrongFlags({ call }: MachineSession): void {
  const name = call.text("as");
  const isNew = name !== undefined || call.text("repository") !== undefined;
  if (name !== undefined && !/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/.test(name))
    throw usage(
      `${JSON.stringify(name.slice(0, 60))} cannot name a workload`,
      "write 1 to 40 lower-case letters, digits and inner hyphens",
    );
  if (isNew && call.switched("keep-definition"))
    throw usage("a new workload has no definition to keep", "leave out --keep-definition");
  if (!isNew && call.switched("stopped"))
    throw usage("--stopped is for a new workload", "a machine that you have stopped stays so: aether workload stop NAME");
}

async function restoreInPlace(chosen: Chosen, { definition, names }: Contents, what: string): Promise<Requested> {
  const { session, source, backup } = chosen;
  const { api, call, shell, workload } = session;
  const present = (await readWorkload(api, workload)).spec.template;
  const changes = call.switched("keep-definition") ? [] : listChanges(present, definition.template);
  const planned = [];
  for (const { name, volume } of source.catalog?.disks ?? []) {
    const plan = (await readCatalog(api, volume)).restorePlan;
    planned.push({ volume, restorePlan: plan });
    if (!names.includes(name)) shell.err(`note: the backup does not have ${volume}, which keeps its present data\n`);
    else if (plan !== undefined)
      shell.err(`the present data of ${volume} (${plan.replaces}) ${fateText(session, plan.whyNotKept)}\n`);
  }
  shell.err(formatPlannedSecrets(planned.map(({ restorePlan }) => restorePlan)));
  await noteAttachedVolumes(session, source.instance, "is not restored, and keeps its present data");
  const former = changes.length === 0 ? "" : `, and brings back its former ${changes.join(", ")}`;
  await confirmByName(
    shell,
    `this stops ${source.instance}, replaces its disks with ${what}${former}`,
    workload,
    call.switched("yes"),
  );
  if (changes.length > 0) await uploadBootFiles(chosen, definition.template);
  const body = {
    backup,
    names,
    ...nodeOf(session),
    ...(changes.length > 0 && { template: definition.template }),
    ...consentToLoss(planned),
  };
  return { workload, written: await clientOf(api).vmBackups.restore(source.instance, once({ body })) };
}

function fateText({ call }: MachineSession, whyNotKept: string | null): string {
  if (whyNotKept !== null) return `cannot be brought back by --undo: ${whyNotKept}`;
  return call.text("node") === undefined
    ? "is kept for a day, while there is room"
    : "is set aside if the machine changes its node";
}

/** The fields of the template that a restore changes. The volumes stay, and their first images no longer matter. */
function listChanges(present: Template, stored: Template): readonly string[] {
  const now = withoutFirstImages(present);
  const former = withoutFirstImages({ ...stored, volumes: present.volumes });
  const fields = Object.keys({ ...now, ...former }) as (keyof Template)[];
  return fields.filter((field) => !isSameJson(now[field], former[field])).toSorted();
}

async function restoreAsNew(chosen: Chosen, { definition: stored, names }: Contents): Promise<Requested> {
  const { session, source, backup } = chosen;
  const { api, call, shell } = session;
  const { instance: from, repository } = source;
  const workload = call.text("as") ?? session.workload;
  const { template, tenant } = stored;
  const definition =
    repository === undefined ? stored : { ...stored, backup: { ...defaultBackupPolicy, ...stored.backup, repository } };
  await uploadBootFiles(chosen, template);
  const body = { from, backup, names, definition, stopped: call.switched("stopped"), ...nodeOf(session) };
  const written = await clientOf(api).vmBackups.restoreAs(workload, once({ body }));

  const notCopied = from === `${workload}.0` ? [] : keysNotCloned(template);
  if (notCopied.length > 0) shell.err(`note: under another name it does not get ${notCopied.join(", ")}\n`);
  for (const { name } of template.volumes.filter((entry) => !isReader(entry) && !names.includes(entry.name)))
    shell.err(`warning: the backup does not have the volume ${name}, which starts empty\n`);
  const secrets = repository === undefined ? [] : secretPathsOf(template, tenant);
  if (secrets.length > 0)
    shell.err(`note: this restore sets no secrets, and the machine needs ${printable(secrets.join(", "))}\n`);
  return { workload, written };
}

function nodeOf({ call }: MachineSession): { readonly node?: string } {
  const node = call.text("node");
  return node === undefined ? {} : { node };
}
