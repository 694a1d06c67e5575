/**
 * Consent that was given for a dead node lapses when its data is back. The members watch for that only from the request on, and a question
 * can stay open for long. So the command checks the time between its plan and its request.
 */
import type { RestorePlan } from "@aether/core/internal/storage/backup/shapes";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readCatalog } from "./backup-api.ts";

export interface PlannedVolume {
  readonly volume: string;
  readonly restorePlan?: RestorePlan | undefined;
}

/** A restore onto the dead node itself, which `targetNode` then names, waits for that node on purpose. */
export async function refuseLapsedConsent(api: Api, planned: readonly PlannedVolume[], targetNode?: string): Promise<void> {
  for (const { volume, restorePlan } of planned) {
    const deadNode = restorePlan?.staysOn;
    if (deadNode === undefined || deadNode === targetNode) continue;
    const present = (await readCatalog(api, volume)).restorePlan;
    if (present === undefined || present.staysOn === deadNode) continue;
    throw new Failure(
      exit.rejected,
      `${volume} is available again, and its data may be newer; nothing was replaced`,
      "if you still want to replace that data, restore again",
      "conflict",
    );
  }
}
