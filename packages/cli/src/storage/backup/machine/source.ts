/** Finds a machine's backups: by its own workload, or by the repository that the flags name. */
import { shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { randomBytes } from "node:crypto";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import { parentOf } from "@aether/core/internal/storage/job/state";
import type { Backup } from "@aether/core/internal/storage/job/shapes";
import type { VmBackupsShown } from "@aether/core/internal/storage/backup/sets/machine/routes";
import type { Repository } from "@aether/core/internal/workloads/spec/backup";
import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import type { Invocation } from "../../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { findBackup, noBackup, parseSelector, type BackupChoice, type Series } from "../choose.ts";
import { repositoryFlags } from "./commands.ts";
import { requireOneInstance, type Machine } from "./machine.ts";

export interface Source extends Series {
  /** Undefined if the cluster does not have the machine. */
  readonly catalog?: VmBackupsShown;
  /** As the flags name it. */
  readonly repository?: Repository;
}

export const holdsText = ({ consistency }: Pick<Backup, "consistency">): string =>
  ({ stopped: "the machine was off", frozen: "frozen by the guest agent" })[consistency as string] ?? "crash-consistent";

export async function withSource<T>(machine: Machine, use: (source: Source) => Promise<T>): Promise<T> {
  const { api, call, shell, workload, name } = machine;
  const from = allDisksOf(name);
  const list = `aether workload backup list ${name}`;
  const repository = parseRepository(call);
  const isKnown = await readWorkload(api, workload).then(
    () => true,
    (error: unknown) => {
      if (error instanceof Failure && error.code === exit.notFound) return false;
      throw error;
    },
  );
  if (isKnown && repository !== undefined)
    throw usage(`this cluster has ${workload}, so [backup] in its file names the repository`, "leave out --repository");
  if (isKnown) {
    const catalog = await clientOf(api).vmBackups.get(await requireOneInstance(machine));
    const volume = catalog.disks[0]?.volume ?? from;
    return use({ volume, from, owner: name, known: catalog.backups, listCommand: `${list} --refresh`, catalog });
  }
  if (repository === undefined)
    throw new Failure(exit.notFound, `there is no workload ${workload}`, "if it is in a repository, name that with --repository");

  // The name says what the workload is for, because it stays if this command is killed.
  const reader = `repository-${randomBytes(4).toString("hex")}`;
  const tenant = call.text("tenant");
  const body = { repository, ...(tenant !== undefined && { tenant }) };
  const { answer } = await clientOf(api).vmBackups.openRepository(reader, once({ body }));
  try {
    return await use({ volume: answer.volume, from, owner: name, known: [], listCommand: `${list} --repository …`, repository });
  } finally {
    await clientOf(api)
      .workloads.remove(reader, once({ body: { purge: true } }))
      .catch((error: unknown) => shell.err(`warning: ${errorText(error)}; later: aether workload remove ${reader} --purge\n`));
  }
}

function parseRepository(call: Invocation): Repository | undefined {
  const location = call.text("repository");
  if (location === undefined) {
    const stray = repositoryFlags.find(({ name }) => call.text(name) !== undefined);
    if (stray !== undefined)
      throw usage(`--${stray.name} needs --repository`, `see: aether ${call.command.path.join(" ")} --help`);
    return undefined;
  }
  const secret = (name: string): string => `\${secrets:${call.text(`${name}-secret`) ?? `backup/${name}`}}`;
  const region = call.text("region");
  const hostKey = call.text("host-key");
  if (location.startsWith("sftp:") && hostKey === undefined)
    throw usage("a repository on SFTP needs --host-key", "give the line of the server's /etc/ssh/ssh_host_ed25519_key.pub");
  return {
    location,
    password: secret("password"),
    ...(location.startsWith("s3:") && { accessKey: secret("access-key"), secretKey: secret("secret-key") }),
    ...(location.startsWith("sftp:") && { sshKey: secret("ssh-key") }),
    ...(region !== undefined && { region }),
    ...(hostKey !== undefined && { hostKey }),
  };
}

export async function chooseBackup(machine: Machine, source: Source): Promise<BackupChoice> {
  const { volume, from, owner, listCommand } = source;
  const selector = parseSelector(machine);
  const { backup, listed: { backups = [], others = [] } = {} } = await findBackup(machine, source, selector);
  if (backup !== undefined) {
    const shownId = shownBackupId(backup);
    return {
      volume,
      from,
      backup: backup.id,
      shownId,
      what: `backup ${shownId} of ${momentText(backup.at)} (${holdsText(backup)})`,
    };
  }
  if (backups.length > 0) throw noBackup(`backup of ${owner}`, selector, `see: ${listCommand}`);
  const ofVolumes =
    `under [volume_backup] its repository is ADDRESS/workload.${machine.workload}; ` +
    "for the backups of single volumes, see: aether volume restore --help";
  const hint = others.length > 0 ? `it has some of ${others.map(parentOf).join(", ")}` : ofVolumes;
  throw noBackup(`backup of the whole machine ${owner}`, selector, hint);
}
