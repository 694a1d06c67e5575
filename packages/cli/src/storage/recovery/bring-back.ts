/** Brings lost volumes back, after the loss of a node or of a whole cluster. A volume that fails holds up no other. */
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import {
  findOpenRestore,
  isUnplaceable,
  orderRecoveries,
  type VolumeRecovery,
} from "@aether/core/internal/storage/recovery/plan";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { followJob, readCatalog, requestJob, requireSuccess, type Session } from "../volume/backup-api.ts";
import { awaitPromotion } from "../volume/promote.ts";
import { formatRestoredSecrets } from "../volume/secrets-text.ts";
import { readOutages } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";

export interface NotBack extends LooseEnd {
  readonly volume: string;
}

/** `isLost` is asked again before each restore: a volume that has come back since the plan may have new writes. */
export async function bringBack(
  session: Session,
  plan: readonly VolumeRecovery[],
  isLost: (volume: string) => Promise<boolean>,
): Promise<readonly NotBack[]> {
  const notBack: NotBack[] = [];
  for (const { volume, name, source } of orderRecoveries(plan)) {
    try {
      if (source.kind === "replica") await promote(session, volume, source.node);
      if (source.kind === "backup" && (await isLost(volume))) await restore(session, volume, source.backup);
      if (source.kind === "none") notBack.push({ volume, what: `${name}: ${source.why}`, command: source.command });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      notBack.push({
        volume,
        what: `${name}: ${error.message}`,
        command: source.kind === "replica" ? `aether volume promote ${volume}` : `aether volume restore ${volume}`,
      });
    }
  }
  return notBack;
}

async function promote(session: Session, id: string, node: string): Promise<void> {
  const { api } = session;
  const { node: from, replication } = await requireVolume(api, id);
  if (from === node) return;
  // The person has accepted this copy. The estimate of what it lacks has grown since, until the fence.
  const body = { maxLossMs: Number.MAX_SAFE_INTEGER };
  if (replication?.promoting !== true) await clientOf(api).workloads.promoteVolume(id, once({ body }));
  await awaitPromotion(session, id, from, node);
}

async function restore(session: Session, volume: string, backup: string): Promise<void> {
  const { api, shell } = session;
  const open = findOpenRestore(await readCatalog(api, volume));
  const id = open?.id ?? (await requestJob(api, volume, { kind: "restore", from: volume, backup }));
  const { outcome } = await awaitJob(session, id);
  shell.err(formatRestoredSecrets([outcome]));
}

/** A job that no node can take would wait for ever, and is cancelled. */
export async function awaitJob(session: Session, id: string): Promise<JobShown> {
  const since = performance.now();
  const job = await followJob(session, id, undefined, (shown) => isUnplaceable(shown, performance.now() - since));
  if (job.endedAt !== null) return requireSuccess(job);
  await clientOf(session.api).volumeBackups.cancel(id, once({}));
  throw new Failure(exit.failed, job.waiting ?? "", "");
}

/** The end of a result's line. `awaitServing` also finds nothing down when the cluster cannot tell. */
export async function describeServing(api: Api): Promise<string> {
  return (await orNull(readOutages(api)))?.length === 0 ? ", and all serves" : "";
}

/** `awaitServing` has printed what is down. */
export function requireAllBack(notBack: readonly LooseEnd[], down: readonly Outage[]): void {
  const hint = "take the steps above, and then run this command again";
  const lines = notBack.map(({ what, command }) => `\n  ${printable(what)}\n    ${printable(command)}`);
  if (lines.length > 0) throw new Failure(exit.failed, `not all data is back:${lines.join("")}`, hint);
  if (down.length > 0) throw new Failure(exit.notReady, "the data is back, but not all serves yet", hint);
}
