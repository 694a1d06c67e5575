/** A restore's job ends when the data is in place. The instances that it has stopped serve only some time later. */
import { setTimeout as sleep } from "node:timers/promises";
import { awaitServing, readUnrelatedOutages } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import { printable } from "../../base/terminal/printable.ts";
import { followJob, readCatalog, type Session } from "./api.ts";

/** Call this before the restore, and its result afterwards. */
export async function prepareWait(session: Session, volumes: readonly string[]): Promise<() => Promise<void>> {
  const { api, call, shell } = session;
  if (call.switched("detach")) return () => Promise.resolve();
  const before = (await orNull(readUnrelatedOutages(api, volumes))) ?? [];
  return async () => {
    const withinMs = call.duration("timeout");
    await awaitServing(api, shell, { volume: volumes[0], before, withinMs, closingLine: "it serves again" });
    await awaitBackupAfterRestore(session, volumes);
  };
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
  for (const volume of volumes) {
    let fault: string | undefined;
    for (;;) {
      const catalog = await orNull(readCatalog(api, volume));
      if (catalog?.restoredAt === undefined) break;
      const open = catalog.jobs.find(({ task }) => task.kind === "backup");
      if (open !== undefined) {
        const ended = await orNull(followJob(session, open.id));
        if (ended === null) return;
        fault = ended.outcome.fault;
        until = performance.now() + requestMs;
      } else if (performance.now() < until) {
        await sleep(100);
      } else {
        if (fault !== undefined) shell.err(`warning: the backup of the restored ${volume} has failed: ${printable(fault)}\n`);
        break;
      }
    }
  }
}
