/** The plan in a restore's dialog follows the cluster. The request still says that the person has seen the volume's node as dead. */
import type { LossConsent, PlannedVolume } from "@aether/core/internal/storage/backup/restore-consent";
import { useRef } from "preact/hooks";
import type { Answers } from "../form.tsx";

const prefix = "lost/";

/** A hidden field of the dialog. It keeps its value until the dialog is closed. */
export function SeenAsLost({ catalog: { volume, restorePlan } }: { readonly catalog: PlannedVolume }) {
  const node = useRef<string | undefined>(undefined);
  node.current ??= restorePlan?.staysOn;
  return node.current === undefined ? null : <input type="hidden" name={prefix + volume} value={node.current} />;
}

export function lossConsentIn(answers: Answers): LossConsent {
  const plannedVolumes = Object.entries(answers).flatMap(([field, staysOn]) =>
    field.startsWith(prefix) ? { volume: field.slice(prefix.length), staysOn } : [],
  );
  return plannedVolumes.length === 0 ? {} : { plannedVolumes };
}
