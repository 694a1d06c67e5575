/** A restore's job ends when the data is in place. The instances that it has stopped serve only some time later. */
import { awaitServing, readUnrelatedOutages } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import { awaitBackupAfterRestore } from "./await-backup.ts";
import type { Session } from "./api.ts";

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
