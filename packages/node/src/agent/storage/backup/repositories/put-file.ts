/** Stores one small file in a repository. restic has no command for that, and `restic key add` would need the operator's password. */
import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "../../../workloads/runtime/tool.ts";
import type { ResticSetting } from "../restic.ts";
import { prepareSsh } from "../ssh.ts";

type Setting = Pick<ResticSetting, "repository" | "secret" | "runFolder" | "signal">;

/** `path` is below the repository. A folder gets the file by a rename, because restic stops at a key file that is cut short. */
export async function putFile(setting: Setting, path: string, content: string): Promise<void> {
  const { repository, secret, runFolder, signal } = setting;
  const { location } = repository;
  const draft = `draft-${randomUUID()}`;
  if (location.startsWith("s3:")) return (await import("./put-object.ts")).putObject(setting, path, content);
  if (location.startsWith("/")) {
    // A child process writes, because a mount may hang.
    const script = 'umask 077 && dd of="$0" conv=fsync status=none && mv -- "$0" "$1"';
    return void (await runTool("sh", ["-c", script, join(location, draft), join(location, path)], { input: content, signal }));
  }
  const { options, host, folder } = await prepareSsh(repository, await secret(repository.sshKey ?? ""), runFolder);
  const local = join(runFolder, draft);
  await writeFile(local, content, { mode: 0o600 });
  const input = `put "${local}" "${folder}/${draft}"\nrename "${folder}/${draft}" "${folder}/${path}"\n`;
  await runTool("sftp", ["-b", "-", ...options, host.includes(":") ? `[${host}]` : host], { input, signal });
}
