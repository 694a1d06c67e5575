import { clientOf, once } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { usage } from "../../../base/terminal/failure.ts";
import { askWorkload } from "../../../workloads/workload/change.ts";
import { followStop } from "../../../workloads/workload/follow.ts";
import { checkedSnapshot, timeName, withBackups } from "../api.ts";
import { carryOut } from "../work.ts";
import { formatAttachedVolumes, openMachine } from "./machine.ts";
import { findSnapshot } from "./snapshots.ts";

/** `aether workload template NAME`. */
export const run = withBackups(async (session) => {
  const machine = openMachine(session, openMachine(session).workload);
  const { api, call, shell, workload } = machine;
  const name = checkedSnapshot(call.text("name") ?? `template-${timeName()}`);
  // A stop would lose a root disk that is no volume, and would take other instances down too.
  const { type, replicas, template } = (await readWorkload(api, workload)).spec;
  if (template.vm === undefined || !template.volumes.some(({ path }) => path === "/"))
    throw usage(`${workload} is no virtual machine whose root disk is a volume`, 'its file needs [[volumes]] with path = "/"');
  if (type === "daemon" || replicas > 1)
    throw usage(`${workload} has several instances`, `first: aether workload clone ${machine.fullName}.SLOT NAME`);
  shell.err(await formatAttachedVolumes(machine, "is left out"));
  await askWorkload(api, workload, "stop");
  await followStop({ api, name: workload, call, shell });
  const { answer } = await clientOf(api).vmSnapshots.takeTemplate(`${machine.name}.${name}`, once());
  const words = `${workload} is stopped, and its snapshot ${name} is a template; next: aether workload clone ${machine.fullName} NAME`;
  const describe = async () => ({ json: await findSnapshot(machine, name), words });
  await carryOut(machine, "template", { jobs: [answer.job], describe });
});
