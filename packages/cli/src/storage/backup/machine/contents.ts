/** What a restore takes out of a machine's backup before it is requested: the definition, and the artifacts that the cluster lacks. */
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import * as Schema from "effect/Schema";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { bootFilesOf } from "@aether/core/internal/storage/job/machine-files";
import { WorkloadSpec, type Template } from "@aether/core/internal/workloads/spec/spec";
import { artifactPath, manifestFile, parseManifest } from "@aether/node/internal/agent/storage/backup/machine/format";
import { clientOf } from "../../../base/context/api.ts";
import { orNull } from "../../../base/placement/read.ts";
import { exit, Failure } from "../../../base/terminal/failure.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { uploadArtifact } from "../../../workloads/artifact/artifacts.ts";
import { unpack } from "../../../workloads/exec/unpack.ts";
import type { ConnectedSession } from "../api.ts";
import type { BackupChoice } from "../choose.ts";
import { readBackup } from "../stream.ts";

export interface Contents {
  readonly definition: WorkloadSpec;
  /** Of its disks. */
  readonly names: readonly string[];
}

export const readContents = (session: ConnectedSession, choice: BackupChoice): Promise<Contents> =>
  withFile(session, choice, manifestFile, manifestFile, async (file) => {
    try {
      const { definition, disks } = parseManifest(await readFile(file, "utf8"));
      // A key that this release does not know must not be dropped unseen.
      const parsed = Schema.decodeUnknownSync(WorkloadSpec)(definition, { onExcessProperty: "error" });
      return { definition: parsed, names: disks.map(({ name }) => name) };
    } catch (error) {
      const why = printable(errorText(error).replaceAll(/\s+/g, " ").slice(0, 300));
      throw new Failure(
        exit.failed,
        `backup ${choice.shownId} cannot be read: ${why}`,
        "use the release that has made it, or another backup",
      );
    }
  });

/** They pass through this computer, so the cluster takes them as the caller's own uploads. */
export async function uploadBootFiles(session: ConnectedSession, choice: BackupChoice, template: Template): Promise<void> {
  const { api, connection, shell } = session;
  for (const { digest, name } of bootFilesOf(template)) {
    if ((await orNull(clientOf(api).artifacts.get(digest))) !== null) continue;
    shell.err(`taking ${printable(name)} from the backup\n`);
    await withFile(session, choice, artifactPath(digest), name, (file) => uploadArtifact(connection, shell, file));
  }
}

async function withFile<T>(
  session: ConnectedSession,
  choice: BackupChoice,
  path: string,
  name: string,
  use: (file: string) => Promise<T>,
): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-restore-"));
  const file = join(folder.path, /^\.*$/.test(basename(name)) ? "file" : basename(name));
  await unpack(readBackup(session, choice, { action: "download", path }), file, {
    files: 0,
    bytes: 0,
    skipped: [],
  });
  return await use(file);
}
