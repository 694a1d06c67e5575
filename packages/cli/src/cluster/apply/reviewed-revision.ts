/** `--revision` names the plan that a person has reviewed. A viewer's plan has a revision of its own, which no hidden value goes into. */
import type { PlanRequest } from "@aether/core/internal/sources/apply/plan";
import { clientOf, type Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

/** Throws unless `reviewed` is the plan's revision, or the one that a viewer gets for the same request now. */
export async function requireReviewed(api: Api, request: PlanRequest, revision: string, reviewed: string): Promise<void> {
  if (reviewed === revision) return;
  const body = { ...request, asViewer: true, fit: false };
  const ofViewer = await clientOf(api)
    .plans.make({ body, timeoutMs: 60_000 })
    .catch((error: unknown) => {
      // Then the revision is not known to be a viewer's, and the refusal below says what to do.
      if (!(error instanceof Failure)) throw error;
    });
  if (ofViewer?.revision === reviewed) return;
  throw new Failure(
    exit.rejected,
    `the plan has revision ${revision} now, not ${reviewed}: the cluster or the files have changed`,
    "nothing was changed; review the plan again",
    "stale",
  );
}
