import { apiPaths } from "@aether/core/api/client-paths";
import { readWorkload } from "../placement/read.ts";
import type { Run } from "../shell/command.ts";
import { confirmByName } from "../shell/confirm.ts";
import { counted } from "../shell/counted.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { askWorkload } from "./change.ts";
import { followStop } from "./follow.ts";
import { withWorkloads } from "./with-workloads.ts";

/** `aether workload remove NAME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const [name, purge] = [call.arg("workload"), call.switched("purge")];
    const held = (await readWorkload(api, name)).volumes;
    const volumes = call.switched("volumes") && held.length > 0;
    const count = counted(held.length, "volume");
    if (volumes) await confirmByName(shell, `this deletes the data in ${count} of ${name} for good`, name, call.switched("yes"));
    const { index } = await askWorkload(api, name, "remove", { purge, volumes });
    if (volumes && !purge) {
      await followStop({ api, name, call, shell });
      for (const { id } of held) await api.call("DELETE", apiPaths.workloads.deleteVolume(id));
    }
    if (!call.switched("detach")) await followStop({ api, name, call, shell }, purge ? "purged" : "stopped");
    const lines = [
      purge ? `${name} is removed for good` : `${name} is removed; to undo it: aether workload recover ${name}`,
      held.length === 0 || volumes ? [] : `it keeps ${count}; to delete the data: aether workload remove ${name} --volumes`,
    ];
    printResult(call, shell, { name, state: "removed", purged: purge, index }, lines.flat().join("\n"));
    return exit.done;
  });
