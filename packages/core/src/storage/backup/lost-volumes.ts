/** What a client says in a restore's request about the plan that the person has agreed to. This file loads no schema, so the dashboard can import it. */
import type { LostVolume } from "../job/shapes.ts";
import type { RestorePlan } from "./shapes.ts";

export interface PlannedVolume {
  readonly volume: string;
  readonly restorePlan?: RestorePlan | undefined;
}

export interface LossConsent {
  readonly lostVolumes?: readonly LostVolume[];
}

/** Members of 0.7.0 refuse the field. Their plans have no `staysOn`, so it is never sent to them. */
export function consentToLoss(planned: readonly PlannedVolume[]): LossConsent {
  const lostVolumes = planned.flatMap(({ volume, restorePlan }) =>
    restorePlan?.staysOn === undefined ? [] : { volume, node: restorePlan.staysOn },
  );
  return lostVolumes.length === 0 ? {} : { lostVolumes };
}
