/** `aether diff FILE…`, and the way to `aether diff --from TIME`. */
import type { Difference } from "@aether/core/internal/config/changes";
import type { Document } from "@aether/core/internal/metal/fleet-file/read";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { showChanges } from "../../monitoring/why/changes.ts";
import { makePlan, parsePlanFlags } from "../../sources/plan.ts";
import { planResult, showPlan, summarisePlan } from "../../sources/plan-text.ts";
import { readForReview } from "../../sources/review.ts";
import { applyClusterFileBeside, findClusterFile } from "./cluster-file.ts";
import { valueText } from "./difference.ts";

export const run: Run = (call, shell) => {
  const hasFiles = call.texts("file").length > 0;
  const hasTimes = (call.text("from") ?? call.text("to")) !== undefined;
  if (hasFiles && hasTimes) throw usage("aether diff takes files or times, and not both", "see: aether diff --help");
  if (!hasFiles && !hasTimes)
    throw usage("aether diff needs FILE (a file, a folder, or - for standard input), or --from TIME", "see: aether diff --help");
  return hasTimes ? showChanges(call, shell) : compareFiles(call, shell);
};

const compareFiles: Run = async (call, shell) => {
  const owner = call.text("owner");
  const { secrets, ...files } = await readForReview(call, shell, owner);
  const clusterFile = findClusterFile(files.clusters);
  if (clusterFile !== undefined && files.others.length + files.composeFiles.length === 0) {
    const cluster = await compareCluster(clusterFile, undefined, call, shell);
    const differs = cluster.changes.length > 0;
    printResult(
      call,
      shell,
      { differs, changes: [], secrets, cluster },
      `${counted(cluster.changes.length, "key")} of the cluster's file would change`,
    );
    return differs ? exit.differs : exit.done;
  }
  parsePlanFlags(call, files);
  return await withConnection(call, shell, async (connection) => {
    const session = { connection, call, shell };
    const made = await makePlan(files, session, { owner, secrets });
    const cluster = clusterFile && (await compareCluster(clusterFile, connection, call, shell));
    const warnings = [...made.plan.warnings, ...(made.plan.rollouts ?? [])];
    showPlan(made, warnings, session);
    const clusterKeys = cluster?.changes.length ?? 0;
    const differs = made.plan.changes.length + made.changedSecrets.length + clusterKeys > 0;
    const ofCluster = clusterKeys === 0 ? "" : `\n${counted(clusterKeys, "key")} of the cluster's file would change`;
    printResult(
      call,
      shell,
      { differs, ...(call.output === "json" && planResult(made, warnings)), secrets, cluster },
      summarisePlan(made, null) + ofCluster,
    );
    return differs ? exit.differs : exit.done;
  });
};

/** The part of the result of `aether cluster apply -o json` that is read here. */
interface ClusterResult {
  readonly name: string;
  readonly changes: readonly (Pick<Difference, "key" | "now" | "wanted"> & { readonly takesEffect: string })[];
}

/** A dry run of `aether cluster apply`, shown in the form of the plan. */
async function compareCluster(
  file: Document,
  connection: Connection | undefined,
  call: Invocation,
  shell: Shell,
): Promise<ClusterResult> {
  const dryRun: Invocation = { ...call, output: "json", switched: (flag) => flag === "dry-run", duration: () => undefined };
  const cluster = (await applyClusterFileBeside(file, connection, dryRun, shell)).cluster as ClusterResult;
  const lines = cluster.changes.map(
    ({ key, now, wanted, takesEffect }) => `    ${key}: ${valueText(now)} -> ${valueText(wanted)} (${takesEffect})`,
  );
  if (call.output !== "json" && lines.length > 0)
    shell.out(`${[`~ cluster ${cluster.name}`, ...lines].map(printable).join("\n")}\n`);
  return cluster;
}
