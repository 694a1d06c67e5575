/** The consent to a changed spec that leaves data behind: an annotation of the object that names the volumes. */
import { consentTo, type Consent } from "@aether/core/internal/cluster/consent/commands";
import { noStakes, unconfirmedVolumes, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import { formatVolumeAtStake } from "@aether/core/internal/storage/consent/text";
import type { KubeObject } from "../kube/objects.ts";
import { Interruption, stalled } from "../reconcile/outcome.ts";

export const confirmVolumesKey = "aether.infra/confirm-volumes";

/** Ends the pass unless the annotation names each volume that needs consent. A change of the annotation wakes the object. */
export function requireConsent({ metadata }: KubeObject, stakes: Stakes = noStakes): Consent {
  const named = (metadata.annotations?.[confirmVolumesKey] ?? "").split(",").map((id) => id.trim());
  const needed = unconfirmedVolumes(stakes).map(({ volume }) => volume);
  const missing = unconfirmedVolumes(stakes, named);
  if (missing.length === 0) return consentTo(needed);
  const annotate = `kubectl -n ${metadata.namespace} annotate avd/${metadata.name} --overwrite ${confirmVolumesKey}=${needed.join(",")}`;
  const message = `${missing.map(formatVolumeAtStake).join("; ")}; if that is what you want: ${annotate}`;
  throw new Interruption(stalled("DataAtStake", message, { again: "retry" }));
}
