import { clientOf, once } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { describeChoice, otherClaimant } from "@aether/core/internal/storage/volume/copy-choice";

/** `aether volume choose ID NODE`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const name = nameFor(call, id);
    const node = call.arg("node");
    const volume = await requireVolume(api, id);
    const loss = describeChoice(volume, node);
    if (loss !== undefined) await confirmByName(shell, loss, name, call.switched("yes"));
    const other = otherClaimant(node, volume.node, volume.rival);
    const aside = other === undefined ? "" : `; ${other} sets its data aside`;
    const options = once({ body: { node } });
    const { index } = await clientOf(api).workloads.chooseVolumeNode(id, options);
    printResult(call, shell, { id, node, index }, `${name} goes on with the data on ${node}${aside}`);
    return exit.done;
  });
