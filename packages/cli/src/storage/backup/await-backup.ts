/** The leader ends a restore with a backup of its data. A command waits for that, so that a script's next step meets no running backup. */
import { setTimeout as sleep } from "node:timers/promises";
import { orNull } from "../../base/placement/read.ts";
import { printable } from "../../base/terminal/printable.ts";
import { followJob, readCatalog, type Session } from "./api.ts";

/** The leader requests the backup as soon as the instances are ready. None comes while they are not, or after two failures. */
const requestMs = 2_000;

/** Call it when the instances serve again. The restore has succeeded, so nothing here fails the command. */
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
