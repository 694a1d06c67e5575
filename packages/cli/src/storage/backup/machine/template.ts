import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { usage } from "../../../base/terminal/failure.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { askWorkload } from "../../../workloads/workload/change.ts";
import { followStop } from "../../../workloads/workload/follow.ts";
import { checkedSnapshot } from "../api.ts";
import { awaitJob, findSnapshot, noteAttachedVolumes, timeName, withMachine } from "./api.ts";

/** `aether workload template NAME`. */
export const run = withMachine(async (session) => {
  const { api, call, shell, workload } = session;
  const name = checkedSnapshot(call.text("name") ?? `template-${timeName()}`);
  const instance = `${workload}.0`;
  // A stop would lose a root disk that is no volume, and would take other instances down too.
  const { type, replicas, template } = (await readWorkload(api, workload)).spec;
  if (template.vm === undefined || !template.volumes.some(({ path }) => path === "/"))
    throw usage(`${workload} is no virtual machine whose root disk is a volume`, 'its file needs [[volumes]] with path = "/"');
  if (type === "daemon" || replicas > 1)
    throw usage(`${workload} has several instances`, `first: aether workload clone ${workload}.SLOT NAME`);
  await noteAttachedVolumes(session, instance, "is left out");
  await askWorkload(api, workload, "stop");
  await followStop({ api, name: workload, call, shell });
  const { answer } = await clientOf(api).vmSnapshots.takeTemplate(`${instance}.${name}`, once());
  if (!(await awaitJob(session, answer.job))) return;
  const words = `${workload} is stopped, and its snapshot ${name} is a template; next: aether workload clone ${workload} NAME`;
  printResult(call, shell, await findSnapshot(session, instance, name), words);
});
