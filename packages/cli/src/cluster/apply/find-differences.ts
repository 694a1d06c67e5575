/**
 * How a cluster file differs from a cluster that was made from this computer. It is compared with the cluster's own row, or with the
 * journal when no member answers.
 */
import { compareConfigurations, type Difference } from "@aether/core/internal/config/changes";
import { planFor, type ClusterPlan } from "../provision/cluster-plan.ts";
import type { Journal } from "../../base/home/journal.ts";
import { clientOf, type ClusterAnswer } from "../../base/context/api.ts";
import { withClusterNamed } from "../../base/context/connection.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { differencesFrom } from "./difference.ts";

const askMs = 3_000;

export async function findDifferences(plan: ClusterPlan, journal: Journal, shell: Shell): Promise<readonly Difference[]> {
  const cluster = await askCluster(journal, shell);
  return cluster === null
    ? compareConfigurations(journal.configuration, planFor(plan, journal.configuration ?? null).configuration, plan.references)
    : differencesFrom(cluster, plan);
}

function askCluster({ name }: Journal, shell: Shell): Promise<ClusterAnswer | null> {
  const request = { query: { consistency: "stale" }, timeoutMs: askMs } as const;
  return orNull(withClusterNamed(shell.home, name, ({ api }) => clientOf(api).cluster.get(request)));
}

/** `cluster apply` changes all but the size. */
export const remedyFor = (keys: readonly string[], { file, size }: ClusterPlan): string =>
  keys.every((key) => key === "cluster.size")
    ? `for that size: aether cluster scale --members ${size}`
    : `apply the file: aether cluster apply ${file}`;
