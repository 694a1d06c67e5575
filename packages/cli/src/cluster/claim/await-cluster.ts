import { clientOf, type Api } from "../../base/context/api.ts";
import { waitFor } from "../../base/terminal/wait.ts";

/** Waits out the restart after a claim. Any failure may pass: for a moment the claim's listener still answers at the member's address. */
export const awaitCluster = (api: Api, withinMs: number, hint: string): Promise<null> =>
  waitFor({ what: "the cluster answers", withinMs, everyMs: 500, hint, waitsOut: () => true }, async () => {
    await clientOf(api).health.ready();
    return { ready: null };
  });
