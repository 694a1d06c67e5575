import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { clientOf, once } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import type { Session } from "../backup/api.ts";

/** `aether volume promote ID` for a database with a standby, while its node may still write. */
export async function switchOver({ api, call, shell }: Omit<Session, "context">, volume: VolumeShown): Promise<void> {
  const { id, node: from, replication } = volume;
  const name = shownVolumeName(volume);
  const node = replication?.node ?? null;
  // Without a standby in sync there is nothing to confirm, and the leader's refusal gives the reason.
  if (replication?.standby?.isInSync === true)
    await confirmByName(
      shell,
      `${name} would stop on ${from} for a few seconds, and go on with its standby on ${node}`,
      name,
      call.switched("yes"),
    );
  const { index } = await clientOf(api).standbys.switchOver(id, once({}));
  const promoted = !call.switched("detach");
  if (promoted) {
    const hint = `see: aether volume show ${name}`;
    const progress = follow(shell);
    const waiting = `${from} hands over to ${node}`;
    progress.inform(waiting);
    const withinMs = call.duration("timeout") ?? 1_800_000;
    const after = await waitFor({ what: `${name} has switched over`, withinMs, everyMs: 200, hint }, async () => {
      const shown = await requireVolume(api, id);
      const isUnderWay = shown.replication?.standby?.isSwitching === true || shown.replication?.promoting === true;
      return isUnderWay ? { waiting } : { ready: shown };
    }).finally(() => progress.end());
    const why = after.replication?.standby?.switchoverFault ?? after.replication?.fault ?? "its standby was lost meanwhile";
    if (after.node !== node) throw new Failure(exit.failed, `${name} stays on ${from}: ${why}`, hint);
  }
  const result = { id, from, node, asOf: null, lossMs: 0, index, promoted };
  printResult(call, shell, result, `${name} ${promoted ? "goes" : "will go"} on with its standby on ${node}, and loses no row`);
}
