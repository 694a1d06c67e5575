/** Finds a machine's backups: by its own workload, or by the repository that the flags name. */
import { randomBytes } from "node:crypto";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import type { Backup } from "@aether/core/internal/storage/job/shapes";
import type { VmBackupsShown } from "@aether/core/internal/storage/backup/sets/machine/routes";
import type { Repository } from "@aether/core/internal/workloads/spec/backup";
import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import type { Invocation } from "../../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../../base/terminal/failure.ts";
import { parseMoment } from "../../../base/terminal/moment.ts";
import { chooseInstance, type MachineSession } from "./api.ts";
import { listBackups } from "../api.ts";
import { pickBackup } from "../choose.ts";
import { repositoryFlags } from "./commands.ts";

export interface Source {
  readonly instance: string;
  /** The volume whose jobs read the repository. */
  readonly volume: string;
  /** Undefined if the cluster does not have the machine. */
  readonly catalog?: VmBackupsShown;
  /** As the flags name it. */
  readonly repository?: Repository;
}

export const holdsText = ({ consistency }: Pick<Backup, "consistency">): string =>
  ({ stopped: "the machine was off", frozen: "frozen by the guest agent" })[consistency as string] ?? "crash-consistent";

export async function withSource<T>(session: MachineSession, use: (source: Source) => Promise<T>): Promise<T> {
  const { api, call, shell, workload, given } = session;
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
    const catalog = await clientOf(api).vmBackups.get(await chooseInstance(session));
    return use({ instance: catalog.instance, volume: catalog.disks[0]?.volume ?? allDisksOf(catalog.instance), catalog });
  }
  if (repository === undefined)
    throw new Failure(exit.notFound, `there is no workload ${workload}`, "if it is in a repository, name that with --repository");

  // The name says what the workload is for, because it stays if this command is killed.
  const reader = `repository-${randomBytes(4).toString("hex")}`;
  const tenant = call.text("tenant");
  const body = { repository, ...(tenant !== undefined && { tenant }) };
  const { answer } = await clientOf(api).vmBackups.openRepository(reader, once({ body }));
  try {
    return await use({ instance: given ?? `${workload}.0`, volume: answer.volume, repository });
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

/** Has a node read the repository. `others`: the other machines that it has backups of. */
export async function listStored(session: MachineSession, { instance, volume, catalog }: Source) {
  const { backups = [], others = [] } = await listBackups(session, volume, allDisksOf(instance));
  return {
    // Only the job that makes a backup tells its size.
    backups: backups.map((backup) => catalog?.backups.find(({ id }) => id === backup.id) ?? backup),
    others: others.map((other) => other.slice(0, other.lastIndexOf("."))),
  };
}

/** The backup that `--backup` and `--at` mean. Without them it is the newest. */
export async function chooseBackup(session: MachineSession, source: Source): Promise<Backup> {
  const { call } = session;
  const { instance, catalog } = source;
  const named = call.text("backup")?.toLowerCase();
  const at = call.text("at");
  const until = at === undefined ? Infinity : parseMoment(at, Date.now());
  const listCommand = `aether workload backup list ${instance}${catalog === undefined ? " --repository …" : " --refresh"}`;
  const seeList = `see: ${listCommand}`;
  if (named !== undefined && at !== undefined)
    throw usage("--backup and --at do not go together", "see: aether workload restore --help");
  if (until === null) throw usage(`${JSON.stringify(at)} is no time`, "for example: --at '2026-11-21 12:00', or --at '2h ago'");
  if (named !== undefined && !/^[0-9a-f]{8,64}$/.test(named))
    throw usage(`${JSON.stringify(named.slice(0, 70))} is no id of a backup`, seeList);
  const pick = (backups: readonly Backup[] = []) => pickBackup(backups, named, until, instance, listCommand);
  const known = pick(catalog?.backups);
  if (known !== undefined) return known;
  const { backups, others } = await listStored(session, source);
  const found = pick(backups);
  if (found !== undefined) return found;
  if (backups.length > 0)
    throw new Failure(exit.notFound, `the repository has no backup of ${instance} ${named ?? "that old"}`, seeList);
  const ofVolumes =
    `under [volume_backup] its repository is ADDRESS/workload.${session.workload}; ` +
    "for the backups of single volumes, see: aether volume restore --help";
  const hint = others.length > 0 ? `it has some of ${others.join(", ")}` : ofVolumes;
  throw new Failure(exit.notFound, `the repository has no backup of the whole machine ${instance}`, hint);
}
