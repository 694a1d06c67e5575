import { clientOf, once } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";

/** `aether volume choose ID NODE`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const node = call.arg("node");
    const { node: recorded, rival, copies } = await requireVolume(api, id);
    // After a recovery two nodes may claim the data: `recorded` and `rival`. `other` is the one that the user does not choose.
    const other = rival === undefined ? undefined : node === rival ? recorded : node === recorded ? rival : undefined;
    const aside = other === undefined ? "" : `; ${other} sets its data aside`;
    if (other !== undefined)
      await confirmByName(shell, `${id} would go on with the data on ${node}${aside}`, id, call.switched("yes"));
    else if (copies?.some((copy) => copy.node === node && copy.state !== "current") === true)
      await confirmByName(shell, `${id} would go on without the writes that ${node} lacks`, id, call.switched("yes"));
    const options = once({ body: { node } });
    const { index } = await clientOf(api).workloads.chooseVolumeNode(id, options);
    printResult(call, shell, { id, node, index }, `${id} goes on with the data on ${node}${aside}`);
    return exit.done;
  });
