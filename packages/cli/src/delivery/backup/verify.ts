import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readCatalog, runJobs } from "../../storage/backup/api.ts";
import { leftOutText, readSets, withTarget, type Target } from "./target.ts";

/** `aether app backup verify NAME`. A volume's job reads its whole repository, so one job for each repository is enough. */
export const run = withTarget(verifyRepositories);

export async function verifyRepositories(target: Target): Promise<void> {
  const { api, call, shell, name } = target;
  const sets = await readSets(target);
  if (sets.volumes.length === 0)
    throw new Failure(exit.rejected, `${name} has no volume with data and a repository`, "see: aether volume list");
  shell.err(leftOutText(sets, "backups lack"));
  const volumeByRepository = new Map<string, string>();
  for (const { volume } of sets.volumes) {
    const { repository, backups } = await readCatalog(api, volume);
    volumeByRepository.set([repository, ...new Set(backups.map((backup) => backup.repository))].join("\n"), volume);
  }

  const tasks = Array.from(volumeByRepository.values(), (volume) => ({ volume, task: { kind: "verify" } as const }));
  const jobs = await runJobs(target, tasks);
  if (call.switched("detach"))
    return printResult(call, shell, { jobs }, `the check of ${name} is requested; see: aether volume job list`);
  printResult(call, shell, { jobs }, `the nodes have read each repository of ${name}, and found no error`);
}
