/**
 * What a client says in a restore's request about the plan that the person has agreed to. This file loads no schema, so the dashboard can
 * import it.
 */
import type { AgreedVolume } from "../job/shapes.ts";
import type { RestorePlan } from "./shapes.ts";

export interface PlannedVolume {
  readonly volume: string;
  readonly restorePlan?: RestorePlan | undefined;
}

export interface LossConsent {
  readonly plannedVolumes?: readonly AgreedVolume[];
}

/** For a volume or a machine. */
export function consentToLoss(planned: readonly PlannedVolume[]): LossConsent {
  const lost = planned.filter(({ restorePlan }) => restorePlan?.staysOn !== undefined).map(({ volume }) => volume);
  return lost.length === 0 ? {} : repeatPlan(planned, lost);
}

/** `restored`: the volumes whose data the person has agreed to replace. */
export function repeatPlan(planned: readonly PlannedVolume[], restored: readonly string[]): LossConsent {
  const plannedVolumes = restored.map((volume) => {
    const staysOn = planned.find((each) => each.volume === volume)?.restorePlan?.staysOn;
    return { volume, ...(staysOn !== undefined && { staysOn }) };
  });
  return { plannedVolumes };
}

/** Whether the volume has no present data, or has it only on a node that does not answer. */
export const isLost = ({ restorePlan }: PlannedVolume): boolean => restorePlan === undefined || restorePlan.staysOn !== undefined;
