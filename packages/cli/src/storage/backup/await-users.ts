/** A restore's job ends when the data is in place. The instances that it has stopped serve only some time later. */
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { Api } from "../../base/context/api.ts";
import { awaitServing, failIfDown, readFailedPages, readOutages, servingMs } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { followJob, readCatalog, type Session } from "./api.ts";
import { formatSettingAdvice } from "./secrets-text.ts";

/** Call this before the restore, and its result afterwards. */
export async function prepareWait(
  session: Session,
  volumes: readonly string[],
): Promise<(jobs: readonly JobShown[]) => Promise<void>> {
  const { api, call, shell } = session;
  if (call.switched("detach")) return () => Promise.resolve();
  const earlier = (await orNull(readEarlierOutages(api, volumes))) ?? [];
  const before = earlier.filter(({ needsVolume }) => needsVolume === false);
  const scope = { volumes };
  const failedPages = await readFailedPages(api, scope);
  return async (jobs) => {
    const withinMs = call.duration("timeout") ?? servingMs;
    const ending = await awaitServing(api, shell, { scope, before, failedPages, withinMs, closingLine: "it serves again" });
    if (ending.down.length > 0) shell.err(formatSettingAdvice(jobs));
    await awaitBackupAfterRestore(session, volumes);
    // Volumes may be restored one by one. An application that is down as it was before waits for the next of them.
    const lacksMore = ending.down.some(({ id, why }) => earlier.some((other) => other.id === id && other.why === why));
    if (!lacksMore) failIfDown("the data is restored", ending.unexpected);
  };
}

/** The volumes are of one application. `needsVolume` says whether a restore of any of them can end the outage. */
async function readEarlierOutages(api: Api, volumes: readonly string[]): Promise<readonly Outage[]> {
  const outages = new Map<string, Outage>();
  for (const volume of volumes) {
    for (const outage of await readOutages(api, volume))
      if (outage.needsVolume || !outages.has(outage.id)) outages.set(outage.id, outage);
    if (outages.size === 0) break;
  }
  return [...outages.values()];
}

/** The leader requests the backup as soon as the instances are ready. None comes while they are not, or after two failures. */
const requestMs = 2_000;

/**
 * The leader ends a restore with a backup of its data. The command waits for that once the instances serve, so that a script's next step
 * meets no running backup. The restore has succeeded, so nothing here fails the command.
 */
export async function awaitBackupAfterRestore(session: Session, volumes: readonly string[]): Promise<void> {
  const { api, call, shell } = session;
  if (call.switched("detach")) return;
  let until = performance.now() + requestMs;
  let hasWaited = false;
  let lacksBackup = false;
  for (const volume of volumes) {
    let fault: string | undefined;
    for (;;) {
      const next = await findNextBackup(api, volume, until - performance.now());
      if (next.kind === "none" && fault !== undefined)
        shell.err(`warning: the backup of the restored ${nameFor(call, volume)} has failed: ${printable(fault)}\n`);
      lacksBackup ||= next.kind === "none";
      if (next.kind !== "open") break;
      // The volumes' backups run side by side, so most have ended when their turn comes.
      if (!hasWaited) shell.err("backing up the restored data; this goes on after Ctrl-C\n");
      hasWaited = true;
      const ended = await orNull(followJob(session, next.job));
      if (ended === null) return;
      fault = ended.outcome.fault;
      until = performance.now() + requestMs;
    }
  }
  if (hasWaited && !lacksBackup) shell.err("the restored data is backed up\n");
}

type NextBackup = { readonly kind: "needless" | "none" } | { readonly kind: "open"; readonly job: string };

function findNextBackup(api: Api, volume: string, withinMs: number): Promise<NextBackup> {
  return waitFor<NextBackup>({ what: `the restored ${volume} is backed up`, withinMs, everyMs: 100 }, async () => {
    const catalog = await orNull(readCatalog(api, volume));
    if (catalog?.restoredAt === undefined) return { ready: { kind: "needless" } };
    const open = catalog.jobs.find(({ task }) => task.kind === "backup");
    if (open !== undefined) return { ready: { kind: "open", job: open.id } };
    return { waiting: "no backup has begun", orElse: { kind: "none" } };
  });
}
