import { join } from "node:path";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { fault } from "./failure.ts";

const nameGrammar = /^[a-z][a-z0-9-]{0,40}$/;
const lockWaitMs = 30_000;

/**
 * Runs `run` under a lock on `name` in a folder of records, which excludes other processes too. Fails with Invalid for a malformed name, and
 * with Conflict when the lock is not free within `lockWaitMs`.
 */
export async function exclusively<A>(folder: string, name: string, purpose: string, run: () => Promise<A>): Promise<A> {
  if (!nameGrammar.test(name)) {
    throw fault({
      _tag: "Invalid",
      op: purpose,
      message: `name ${JSON.stringify(name)} must match ${nameGrammar.source}`,
    });
  }
  const taken = await takeLock(join(folder, `${name}.lock`), purpose, lockWaitMs);
  if (!isLock(taken)) {
    const message = `process ${taken.pid} has been at "${taken.purpose}" of ${name} for ${lockWaitMs / 1000} s`;
    throw fault({ _tag: "Conflict", kind: "busy", op: `${purpose} ${name}`, message });
  }
  try {
    return await run();
  } finally {
    await taken.release();
  }
}
