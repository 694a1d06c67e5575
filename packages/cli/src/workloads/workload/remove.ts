import { clientOf, type Api } from "../../base/context/api.ts";
import { readWorkload } from "../../base/placement/read.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { stakesText } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { askWorkload } from "./change.ts";
import { followStop } from "./follow.ts";
import { withWorkloads } from "./with-workloads.ts";
import { RemoveWorkload } from "@aether/core/internal/workloads/workload/commands";

/** `aether workload remove NAME…`. With `-o json`, one line for each. */
export const run: Run = async (call, shell) => {
  const names = [...new Set(call.texts("workload"))];
  // A misspelt name stops the command before it has removed anything.
  if (names.length > 1) for (const name of names) await withWorkloads(call, shell, ({ api }) => readWorkload(api, name), name);
  for (const name of names) await withWorkloads(call, shell, ({ api }) => remove(api, name, call, shell), name);
  return exit.done;
};

async function remove(api: Api, name: string, call: Invocation, shell: Shell): Promise<void> {
  const purge = call.switched("purge");
  const fullName = nameFor(call, name);
  const { volumes: held, rootDisks = [] } = await readWorkload(api, name);
  // A root disk that is no volume goes only with the purge.
  const diskCount = held.length + (purge ? rootDisks.length : 0);
  const volumes = call.switched("volumes") && diskCount > 0;
  const count = counted(diskCount, "volume");
  if (volumes) {
    // Without --purge the volumes are deleted one by one, which is the same for their data.
    const stakes = await readStakes(api, RemoveWorkload.unparsed(name, { purge: true, volumes }));
    shell.err(stakesText(stakes));
    await confirmByName(shell, `this deletes the data in ${count} of ${fullName} for good`, fullName, call.switched("yes"));
  }
  const { index } = await askWorkload(api, name, "remove", { purge, volumes });
  if (volumes && !purge) {
    await followStop({ api, name, call, shell });
    for (const { id } of held) await clientOf(api).workloads.deleteVolume(id);
  }
  if (!call.switched("detach")) await followStop({ api, name, call, shell }, purge ? "purged" : "stopped");
  const lines = [
    purge ? `${name} is removed for good` : `${name} is removed; to undo it: aether workload recover ${fullName}`,
    held.length === 0 || volumes ? [] : `it keeps ${count}; to delete the data: aether workload remove ${fullName} --volumes`,
  ];
  printResult(call, shell, { name, state: "removed", purged: purge, index }, lines.flat().join("\n"));
}
