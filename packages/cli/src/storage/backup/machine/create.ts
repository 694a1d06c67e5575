import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { withMachine, awaitJob, captureText, chooseInstance, noteAttachedVolumes } from "./api.ts";

/** `aether workload backup create NAME`. */
export const run = withMachine(async (session) => {
  const { api, call, shell, workload } = session;
  const instance = await chooseInstance(session);
  const { answer } = await clientOf(api).vmBackups.create(instance, once());
  await noteAttachedVolumes(session, instance, "is not in this backup, and has backups of its own");
  const { volumes, vm } = (await readWorkload(api, workload)).spec.template;
  if (!volumes.some(({ path }) => path === "/"))
    shell.err("note: the root disk is no volume, so the backup has only its image\n");
  if (vm?.tpmKey !== undefined)
    shell.err(`note: no backup has the secrets that you set, and the TPM opens only with ${printable(vm.tpmKey)}\n`);
  if (!(await awaitJob(session, answer.job))) return;
  const job = await clientOf(api).volumeBackups.job(answer.job);
  const { backup, capture, readBytes = 0 } = job.outcome;
  const sizes = `${bytesText(backup?.bytes ?? 0)}, ${bytesText(readBytes)} read, ${bytesText(backup?.addedBytes ?? 0)} new`;
  printResult(call, shell, job, `backup ${backup?.id} of ${instance}: ${sizes} (${capture && captureText(capture)})`);
});
