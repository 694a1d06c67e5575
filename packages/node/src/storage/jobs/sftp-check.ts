/** Tries the SFTP server of `[volume_backup]` with its keys, so that a wrong key is found when it is set, and not in the next night. */
import { randomUUID } from "node:crypto";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Repository } from "@aether/core/internal/workloads/spec/backup";
import { faultIn } from "../../agent/storage/backup/restic-output.ts";
import { prepareSsh } from "../../agent/storage/backup/ssh.ts";
import { runTool } from "../../agent/workloads/runtime/tool.ts";

const withinMs = 20_000;

/** Makes the folder, as the first backup would, and writes and deletes a file in it. Resolves with the fault, or with null. */
export async function checkSftp(repository: Repository, privateKey: string): Promise<string | null> {
  // In memory, as on an agent: a crash would leave the key on the disk.
  await using scratch = await mkdtempDisposable("/dev/shm/aether-sftp-");
  const { sftpWords, folder } = await prepareSsh(repository, privateKey, scratch.path);
  const signal = AbortSignal.timeout(withinMs);
  const send = (commands: readonly string[]) =>
    runTool("sftp", sftpWords, { input: `${commands.join("\n")}\n`, signal, killSignal: "SIGTERM" });
  const steps = folder.split("/");
  const parents = steps.map((_, at) => `${steps.slice(0, at + 1).join("/")}/`);
  const file = `aether-check-${randomUUID()}`;
  await writeFile(join(scratch.path, file), file);
  try {
    // A session of its own, because sftp complains of each folder that exists, and that would hide a real fault.
    await send(parents.map((parent) => `-mkdir "${parent}"`));
    await send([`cd "${folder}"`, `put "${join(scratch.path, file)}"`, `rm ${file}`]);
    return null;
  } catch (error) {
    if (signal.aborted) return `the server has not answered within ${withinMs / 1_000} s`;
    return faultIn(errorText(error), [privateKey]);
  }
}
