import { clientOf, once } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { describeResync } from "@aether/core/internal/storage/volume/copy-choice";

/** `aether volume resync ID NODE`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const node = call.arg("node").toLowerCase();
    await confirmByName(shell, describeResync(await requireVolume(api, id), node), node, call.switched("yes"));
    const { index } = await clientOf(api).workloads.resyncVolumeCopy(id, node, once());
    printResult(
      call,
      shell,
      { id, node, index },
      `the copy on ${node} is filled again; see: aether volume show ${nameFor(call, id)}`,
    );
    return exit.done;
  });
