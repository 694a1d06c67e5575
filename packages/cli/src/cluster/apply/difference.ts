/** How a cluster file differs from the running cluster, and when each difference takes effect, in words. */
import { hash } from "node:crypto";
import { compareConfigurations, type Change, type Difference } from "@aether/core/internal/config/changes";
import { completeConfiguration, type ClusterPlan } from "../provision/cluster-plan.ts";
import { configurationInForce } from "@aether/core/internal/cluster/cluster/configure";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { renderTable } from "../../base/terminal/table.ts";

type Compared = Pick<ClusterPlan, "configuration" | "references">;

/** Between the file and the cluster's row. */
export const differencesFrom = (cluster: ClusterAnswer, plan: Compared): readonly Difference[] =>
  compareConfigurations(
    configurationInForce(cluster),
    completeConfiguration(plan.configuration, cluster.configuration ?? null),
    plan.references,
  );

export function changeText(change: Change, { now, wanted }: Pick<Difference, "wanted"> & Partial<Difference>): string {
  if (typeof change === "object") return `cannot change: ${change.never}`;
  if (change === "scale" && Number(wanted) < Number(now)) return "never; the present file: aether cluster export";
  if (change === "scale") return `not by this command: aether cluster scale --members ${String(wanted)}`;
  if (change === "machines") return "for machines made from now on";
  return change === "restart" ? "restarts members, one at a time" : "at once";
}

export function valueText(value: Difference["now"]): string {
  if (value === null) return "-";
  if (!Array.isArray(value)) return abbreviateCertificates(String(value));
  return value.length === 0 ? "none" : value.join(", ");
}

/** PEM would fill a table with lines that nobody reads. The digest shows that two values differ. */
function abbreviateCertificates(text: string): string {
  const count = text.match(/-----BEGIN CERTIFICATE-----/g)?.length ?? 0;
  return count === 0 ? text : `${counted(count, "certificate")} (${hash("sha256", text).slice(0, 8)})`;
}

/** Key by key, for people. */
export const differenceTable = (differences: readonly Difference[]): string =>
  renderTable(
    [
      { title: "KEY", cell: ({ key }) => key },
      { title: "NOW", cell: ({ now }) => valueText(now) },
      { title: "FILE", cell: ({ wanted }) => valueText(wanted) },
      { title: "TAKES EFFECT", cell: (one) => changeText(one.change, one) },
    ],
    differences,
  );
