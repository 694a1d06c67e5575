import { clientOf, once } from "../../../base/context/api.ts";
import { confirmByName } from "../../../base/terminal/confirm.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { awaitJob, chooseInstance, findSnapshot, noteAttachedVolumes, withMachine } from "./api.ts";
import { finishRestore } from "./finish-restore.ts";

/** `aether workload revert NAME SNAPSHOT`, and `aether workload restore NAME --snapshot SNAPSHOT`. */
export const run = withMachine(async (session) => {
  const { api, call, shell, workload } = session;
  const named = call.args["snapshot"] ?? call.text("snapshot") ?? "";
  const { instance, name, at, changes } = await findSnapshot(session, await chooseInstance(session), named);
  const keepDefinition = call.switched("keep-definition");
  const definition = keepDefinition || changes.length === 0 ? "" : `, and brings back its former ${changes.join(", ")}`;
  const loss = `this stops ${instance}, discards all that it has written since ${momentText(at)}${definition}`;
  await noteAttachedVolumes(session, instance, "is not reverted, and keeps its present data");
  await confirmByName(shell, loss, workload, call.switched("yes"));
  const written = await clientOf(api).vmSnapshots.revert(`${instance}.${name}`, once({ body: { keepDefinition } }));
  if (!(await awaitJob(session, written.answer.job))) return;
  await finishRestore(session, written, () => `${instance} is back at snapshot ${name}`);
});
