import { clientOf, once } from "../../base/context/api.ts";
import { readWorkload } from "../../base/placement/read.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followStart } from "../../workloads/workload/follow.ts";
import { adviseBackup } from "../volume/backup-advice.ts";
import { awaitJob, chooseInstance, findSnapshot, noteAttachedVolumes, withMachine } from "./api.ts";

/** `aether workload revert NAME SNAPSHOT`, and `aether workload restore NAME --snapshot SNAPSHOT`. */
export const run = withMachine(async (session) => {
  const { api, call, shell, connection, workload } = session;
  const named = call.args["snapshot"] ?? call.text("snapshot") ?? "";
  const { instance, name, at, changes } = await findSnapshot(session, await chooseInstance(session), named);
  const keepDefinition = call.switched("keep-definition");
  const definition = keepDefinition || changes.length === 0 ? "" : `, and brings back its former ${changes.join(", ")}`;
  const loss = `this stops ${instance}, discards all that it has written since ${momentText(at)}${definition}`;
  await noteAttachedVolumes(session, instance, "is not reverted, and keeps its present data");
  await confirmByName(shell, loss, workload, call.switched("yes"));
  const written = await clientOf(api).vmSnapshots.revert(`${instance}.${name}`, once({ body: { keepDefinition } }));
  if (!(await awaitJob(session, written.answer.job))) return;
  const { volume: firstDisk, outcome } = await clientOf(api).volumeBackups.job(written.answer.job);
  const { kept } = outcome;
  if (kept?.whyNot !== undefined) shell.err(`warning: not all replaced data is kept: ${kept.whyNot}\n`);
  for (const volume of kept?.volumes ?? [])
    shell.err(`the former data of ${volume} is kept for a day: aether volume restore ${volume} --undo\n`);
  shell.err(await adviseBackup(api, [firstDisk], `aether workload backup create ${workload}`));
  const now = await readWorkload(api, workload);
  const words = `${instance} is back at snapshot ${name}`;
  if (now.spec.type === "job" || now.state === "stopped" || now.state === "removed") return printResult(call, shell, now, words);
  shell.err(`${words}\n`);
  await followStart(connection, workload, written, call, shell);
});
