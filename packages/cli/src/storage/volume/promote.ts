import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { lossText, requireVolume } from "../../base/placement/volumes.ts";
import { readCatalog, type Session } from "../backup/api.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { switchOver } from "./switch-over.ts";

/** `aether volume promote ID`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const name = nameFor(call, id);
    const volume = await requireVolume(api, id);
    const { node: from, replication } = volume;
    const hint = `see: aether volume show ${name}`;
    if (replication === null) throw new Failure(exit.rejected, `volume ${name} is not replicated`, hint);
    const { node, asOf, lossMs, promotable, promoting } = replication;
    if (replication.standby !== undefined && !promotable) {
      await switchOver({ api, call, shell }, volume);
      return exit.done;
    }
    const isInSync = replication.standby?.isInSync === true;
    const copy = `${isInSync ? "its standby" : `the copy of ${momentText(asOf ?? 0)}`} on ${node}, which lacks ${lossText(lossMs)}`;
    if (promotable && !isInSync) shell.err(formatPlannedSecrets([(await readCatalog(api, id)).restorePlan], asOf ?? undefined));
    if (promotable && !promoting) await confirmByName(shell, `${name} would go on with ${copy}`, name, call.switched("yes"));
    // If the replica is not promotable, the user confirmed nothing, so no loss is accepted. The leader's refusal gives the reason.
    const options = once({ body: { maxLossMs: promotable ? (lossMs ?? 0) : 0 } });
    const { index } = await clientOf(api).workloads.promoteVolume(id, options);
    const promoted = !call.switched("detach");
    if (promoted) await awaitPromotion({ api, call, shell }, id, from, node);
    printResult(
      call,
      shell,
      { id, from, node, asOf, lossMs, index, promoted },
      `${name} ${promoted ? "goes" : "will go"} on with ${copy}`,
    );
    return exit.done;
  });

export async function awaitPromotion(
  { api, call, shell }: Omit<Session, "context">,
  id: string,
  from: string,
  node: string | null,
): Promise<void> {
  const name = shownVolumeName(await requireVolume(api, id));
  const hint = `see: aether volume show ${name}`;
  const progress = follow(shell);
  const waiting = `${node} unpacks and verifies its copy`;
  progress.inform(waiting);
  const withinMs = call.duration("timeout") ?? 1_800_000;
  const after = await waitFor({ what: `${name} is promoted`, withinMs, everyMs: 200, hint }, async () => {
    const volume = await requireVolume(api, id);
    return volume.replication?.promoting === true ? { waiting } : { ready: volume };
  }).finally(() => progress.end());
  const why = after.replication?.fault ?? `${from} is back, or ${node} has left`;
  if (after.node !== node) throw new Failure(exit.failed, `${name} stays on ${from}: ${why}`, hint);
}
