/** Runs one call to the cloud's provider. */
import type { CloudError } from "@aether/cloud/internal/contract/provider";
import { result, runPromise, type Effect } from "effect/Effect";
import { isSuccess } from "effect/Result";

export type Asked<A> = { readonly ok: true; readonly value: A } | { readonly ok: false; readonly error: CloudError };

/** The effect's failure as a value. Rejects on what is no CloudError, and when aborted. */
export async function ask<A>(effect: Effect<A, CloudError>, signal: AbortSignal): Promise<Asked<A>> {
  const done = await runPromise(result(effect), { signal });
  return isSuccess(done) ? { ok: true, value: done.success } : { ok: false, error: done.failure };
}
