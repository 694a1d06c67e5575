/** What a restore of the cluster's state would do, in words. */
import type { ChangedBackupThing, RestorePlan } from "@aether/core/internal/cluster/backup-job/shapes";
import { nameInPlan, releaseTitle } from "@aether/core/internal/workloads/names/words";

export type Plan = typeof RestorePlan.Type;

export const listEffects = (plan: Plan): readonly string[] => [
  ...(plan.disrupted ?? []).map(({ name, effect }) => `${nameInPlan(plan, name)} would be ${effect}`),
  ...(plan.deployments ?? []).flatMap(({ service, rolledBack, returnsTo }) => [
    ...(rolledBack === null ? [] : [`${releaseTitle(nameInPlan(plan, rolledBack))} would be rolled back`]),
    ...(returnsTo === null ? [] : [`${nameInPlan(plan, service)} would return to ${returnsTo}`]),
  ]),
  ...(plan.closedEntrances ?? []).map((node) => `the entrance ${node} would close`),
  ...(plan.revertedSecrets ?? []).map(
    ({ name, removed, usedBy }) =>
      `the secret ${name} of ${usedBy.join(", ")} would ${removed ? "be removed" : "get its earlier value"}`,
  ),
  ...(plan.missingVolumes ?? []).map((volume) => `the volume ${nameInPlan(plan, volume)} is gone`),
  ...(plan.missingArtifacts ?? []).map(({ file }) => `the artifact ${file} is gone`),
];

const outcomes = { created: "comes back", changed: "changes", removed: "is removed" } as const;

interface Change extends Pick<ChangedBackupThing, "kind" | "fields"> {
  readonly outcome: string;
}

/** A removed secret keeps its row, with no sealed value. Its ciphertext tells a person nothing, so a secret has no fields. */
export function describeChange({ noun, kind, fields }: ChangedBackupThing): Change {
  if (kind !== "changed") return { kind, outcome: outcomes[kind], fields: [] };
  if (noun !== "secret") return { kind, outcome: outcomes[kind], fields };
  const sealed = fields.find(({ field }) => field === "sealed");
  if (sealed?.from === null) return { kind: "created", outcome: outcomes.created, fields: [] };
  if (sealed?.to === null) return { kind: "removed", outcome: outcomes.removed, fields: [] };
  return { kind, outcome: "gets its earlier value", fields: [] };
}
