import { clientOf, type Written } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { followStart } from "../../../workloads/workload/follow.ts";
import { awaitBackupAfterRestore } from "../await-backup.ts";
import { formatRestoredSecrets } from "../secrets-text.ts";
import type { MachineSession } from "./api.ts";

export type RequestedRestore = Written & { readonly answer: { readonly job: string } };

/** After the job of a restore or revert has succeeded: says what became of the replaced data, and follows the machine's start. */
export async function finishRestore(
  session: MachineSession,
  written: RequestedRestore,
  describeResult: (node: string | null) => string,
): Promise<void> {
  const { api, call, shell, connection, workload } = session;
  const { volume: firstDisk, node, outcome } = await clientOf(api).volumeBackups.job(written.answer.job);
  if (outcome.kept?.whyNot !== undefined) shell.err(`warning: not all replaced data is kept: ${outcome.kept.whyNot}\n`);
  for (const volume of outcome.kept?.volumes ?? [])
    shell.err(`the former data of ${volume} is kept for a day: aether volume restore ${volume} --undo\n`);
  shell.err(formatRestoredSecrets([outcome]));

  const now = await readWorkload(api, workload);
  const words = describeResult(node);
  if (now.spec.type === "job" || now.state === "stopped" || now.state === "removed") {
    printResult(call, shell, now, words);
  } else {
    shell.err(`${words}\n`);
    await followStart(connection, workload, written, call, shell);
  }
  await awaitBackupAfterRestore(session, [firstDisk]);
}
