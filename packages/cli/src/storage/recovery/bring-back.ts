/** Brings lost volumes back, after the loss of a node or of a whole cluster. */
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { isUnplaceable, type VolumeRecovery } from "@aether/core/internal/storage/recovery/plan";
import { clientOf, once } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { followJob, readCatalog, requestJob, requireSuccess, type Session } from "../backup/api.ts";
import { awaitPromotion } from "../volume/promote.ts";
import { formatRestoredSecrets, formatSettingAdvice } from "../backup/secrets-text.ts";
import { failsRequests, type Ending } from "../../base/placement/await-serving.ts";
import { bringVolumesBack, type NotBack, type RecoveryClient } from "@aether/core/internal/storage/recovery/bring-back";

export type { NotBack };

export function bringBack(
  session: Session,
  plan: readonly VolumeRecovery[],
  isLost: RecoveryClient["isLost"],
): Promise<readonly NotBack[]> {
  const { api } = session;
  const client: RecoveryClient = {
    readVolume: (volume) => requireVolume(api, volume),
    readCatalog: (volume) => readCatalog(api, volume),
    isLost,
    requestPromotion: (volume, body) => clientOf(api).workloads.promoteVolume(volume, once({ body })),
    awaitPromotion: (volume, from, to) => awaitPromotion(session, volume, from, to),
    requestJob: (volume, task, consent) => requestJob(api, volume, task, consent),
    async awaitRestore(job) {
      await reportRestored(session, [await awaitJob(session, job)]);
    },
    describeFailure(error) {
      if (error instanceof Failure) return error.message;
      throw error;
    },
  };
  return bringVolumesBack(client, plan);
}

export async function reportRestored({ api, shell, isDrill }: Session, jobs: readonly JobShown[]): Promise<void> {
  for (const { volume, volumeName = volume, outcome } of jobs) {
    if (outcome.replayedTo === undefined) continue;
    // Without the reason, the idle time before the loss would look like lost writes.
    const reason = "where its copied log ends; idle time adds nothing to the log";
    const subject = isDrill ? `the test copy of ${volumeName} is` : `${volumeName} is back`;
    shell.err(`${subject} as of ${momentText(outcome.replayedTo)} UTC, ${reason}\n`);
  }
  if (!isDrill) shell.err((await formatRestoredSecrets(api, jobs)) + formatSettingAdvice(jobs));
}

/** A job that no node can take would wait for ever, and is cancelled. */
export async function awaitJobEnd(session: Session, id: string): Promise<JobShown> {
  const since = performance.now();
  const job = await followJob(session, id, undefined, (shown) => isUnplaceable(shown, performance.now() - since));
  if (job.endedAt !== null) return job;
  await clientOf(session.api).volumeBackups.cancel(id, once({}));
  throw new Failure(exit.failed, job.waiting ?? "", "");
}

export const awaitJob = async (session: Session, id: string): Promise<JobShown> => requireSuccess(await awaitJobEnd(session, id));

/** The end of a result's line. While a part is stopped or in maintenance, no request has shown that the rest serves. */
export const describeServing = ({ state }: Pick<Ending, "state">): string => (state === "serves" ? ", and all serves" : "");

/** Failing requests do not count: another attempt would restore the same data, and some programs always fail their front page. */
export const isAllBack = (notBack: readonly LooseEnd[], down: readonly Outage[]): boolean =>
  notBack.length === 0 && down.every(failsRequests);

/** `awaitServing` has printed what is down. */
export function requireAllBack(notBack: readonly LooseEnd[], down: readonly Outage[]): void {
  const hint = "take the steps above, and then run this command again";
  const lines = notBack.map(({ what, command }) => `\n  ${printable(what)}\n    ${printable(command)}`);
  if (lines.length > 0) throw new Failure(exit.failed, `not all data is back:${lines.join("")}`, hint);
  if (down.length > 0) throw new Failure(exit.notReady, "the data is back, but not all serves yet", hint);
}
