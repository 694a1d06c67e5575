/** A repository that a backup is taken from, opened: one on this computer where it lies, one on the network as a copy. */
import { access, rm } from "node:fs/promises";
import { join } from "node:path";
import { BackupFault } from "@aether/core/internal/cluster/backup-format/thing-files";
import { isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { registry } from "@aether/core/internal/registry";
import { BackupReader } from "@aether/store/internal/backup/backup-reader";
import { ObjectDamaged, type Oid } from "@aether/store/internal/git/object";
import { clone } from "@aether/store/internal/git/remote";
import { Refused, Untrusted } from "@aether/store/internal/git/remote-faults";
import { openLocal } from "@aether/store/internal/git/remote-local";
import { NoSuchCommit } from "@aether/store/internal/git/repository";
import { exit, Failure, usage, type ExitCode } from "../terminal/failure.ts";
import { isRemote, type Access, type BackupPlace } from "./place.ts";

export interface OpenedPlace {
  readonly reader: BackupReader;
  readonly commit: Oid;
}

export interface OpenOptions {
  readonly access: Access;
  /** Where a copy of one on the network is made; what is there is removed first. */
  readonly copyTo: string;
  readonly inform: (text: string) => void;
}

/** Opens the repository without writing to it. The commit is looked up, but not verified yet. */
export async function openPlace({ repository: url, commit }: BackupPlace, o: OpenOptions): Promise<OpenedPlace> {
  if (isRemote(url)) return openRemote(url, commit ?? "HEAD", o);
  if (!(await isThere(join(url, "HEAD")))) {
    throw usage(
      `there is no git repository at ${url}`,
      "a bare one is expected: backup.git of a member's data folder, or a clone --bare",
    );
  }
  o.inform(url);
  const repository = await openLocal(url).catch((error: unknown) => {
    throw error instanceof Refused ? usage(error.message, "git clone --bare makes a copy that can be read") : error;
  });
  const name = commit === null || commit === "main" ? "HEAD" : commit;
  try {
    return await reading(async () => ({
      reader: new BackupReader(repository, registry),
      commit: await repository.resolve(name),
    }));
  } catch (error) {
    if (!(error instanceof NoSuchCommit)) throw error;
    throw new Failure(exit.notFound, `${url}: ${error.message}`, `git --git-dir ${url} log --oneline shows what is there`);
  }
}

const codes: Readonly<Record<"refused" | "unreachable" | "missing" | "here", ExitCode>> = {
  here: exit.failed,
  refused: exit.rejected,
  unreachable: exit.notReady,
  missing: exit.notFound,
};

async function openRemote(url: string, commit: string, o: OpenOptions): Promise<OpenedPlace> {
  await rm(o.copyTo, { recursive: true, force: true });
  o.inform(`copying ${url}`);
  const opened = await reading(() => clone({ url, ...o.access }, o.copyTo, { commit, onReceived: copyProgress(url, o.inform) }));
  if (opened.ok) return { reader: new BackupReader(opened.repository, registry), commit: opened.commit };
  throw new Failure(codes[opened.kind], `${url}: ${opened.why}`, chooseHint(url, opened.kind, opened.cause));
}

const bucketHint =
  "AETHER_BACKUP_USER and AETHER_BACKUP_TOKEN give another access key and secret key; " +
  "--from-backup names an older commit, as the bundles' names have them";

function chooseHint(url: string, kind: keyof typeof codes, cause: Error | undefined): string {
  if (isBucketUrl(url)) return kind === "refused" ? bucketHint : "";
  if (cause instanceof Untrusted) return "AETHER_BACKUP_CA names a file with the certificate of the authority that signed it";
  return kind === "refused" ? "AETHER_BACKUP_TOKEN (and AETHER_BACKUP_USER) are what it is asked with" : "";
}

/** Reports only every 10 MiB, because without a terminal each report is a line of its own. */
function copyProgress(url: string, report: (text: string) => void): (bytes: number) => void {
  let told = 0;
  return (bytes) => {
    const tens = Math.floor(bytes / (10 * 1024 * 1024));
    if (tens > told) report(`copying ${url}: ${10 * tens} MiB`);
    told = Math.max(told, tens);
  };
}

const isThere = (path: string): Promise<boolean> => succeeds(access(path));

/** Runs what reads a commit; what is not as it was written becomes a failure that names it. */
export async function reading<A>(act: () => Promise<A>): Promise<A> {
  try {
    return await act();
  } catch (error) {
    if (!(error instanceof BackupFault || error instanceof ObjectDamaged)) throw error;
    throw new Failure(
      exit.failed,
      `the backup cannot be read: ${error.message}`,
      "try an older commit, or another copy of the repository",
    );
  }
}
