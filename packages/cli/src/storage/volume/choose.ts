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
    const other = otherClaimant(node, recorded, rival);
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

/**
 * After a recovery two nodes may claim the data: `recorded` and `rival`. Returns the node that the user does not choose. Undefined if
 * there is no rival, or if the chosen node is neither of the two.
 */
function otherClaimant(chosen: string, recorded: string, rival: string | undefined): string | undefined {
  if (rival === undefined) return undefined;
  if (chosen === rival) return recorded;
  return chosen === recorded ? rival : undefined;
}
