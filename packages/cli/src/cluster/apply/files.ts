/** `aether apply FILE…`. */
import type { Document } from "@aether/core/internal/metal/fleet-file/read";
import { declaresNothing } from "@aether/core/internal/sources/file/read";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { askForConsent, confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readAllFiles, type Files } from "../../sources/files.ts";
import { commitPlan, followChanges, makePlan, parsePlanFlags, type MadePlan } from "../../sources/plan.ts";
import { requireAnswers, requireFreePorts } from "../../sources/plan-checks.ts";
import { planResult, showPlan, summarisePlan } from "../../sources/plan-text.ts";
import { applyClusterFile, applyClusterFileBeside, findClusterFile } from "./cluster-file.ts";
import { commitWithSecrets } from "./projects.ts";
import { requireReviewed } from "./reviewed-revision.ts";

export const run: Run = async (call, shell) => {
  if (!/^[0-9a-f]{16}$/.test(call.text("revision") ?? "0".repeat(16)))
    throw usage("--revision takes 16 hex digits", "aether apply FILE --dry-run prints them");
  const files = await readAllFiles(call, shell);
  if (files.others.some(declaresNothing) && !call.switched("dry-run"))
    await confirm(
      shell,
      "this applies the files although one declares nothing",
      call.switched("yes") || call.text("revision") !== undefined,
    );
  const cluster = findClusterFile(files.clusters);
  if (cluster !== undefined && files.others.length + files.composeFiles.length === 0) {
    if ((call.text("revision") ?? call.text("owner")) !== undefined || call.switched("prune"))
      throw usage("--revision, --prune and --owner are not for a cluster's own file", "leave them out");
    return await applyClusterFile(cluster, call, shell);
  }
  parsePlanFlags(call, files);
  return await withConnection(call, shell, (connection) => applyAll(files, cluster, connection, call, shell));
};

async function applyAll(files: Files, clusterFile: Document | undefined, connection: Connection, call: Invocation, shell: Shell) {
  const session = { connection, call, shell };
  if (clusterFile !== undefined) await (await import("../provision/cluster-plan.ts")).readClusterFile(clusterFile.file, shell);
  const made = await makePlan(files, session);
  const { plan } = made;
  requireFreePorts(made);
  // `--revision` names the plan that a person has reviewed, and stands in for their confirmation.
  const dryRun = call.switched("dry-run");
  const reviewed = call.text("revision");
  const warnings = [...plan.warnings, ...(plan.rollouts ?? [])];
  showPlan(made, warnings, session);
  // A revision is no digest of any secret, so nobody has reviewed these.
  if (reviewed !== undefined && made.changedSecrets.length > 0)
    throw usage(
      `--revision does not cover the new value of ${made.changedSecrets.join(", ")}`,
      "nothing was changed; leave --revision out, or set it first: aether secret set NAME -",
    );
  if (plan.changes.length > 0 && reviewed !== undefined)
    await requireReviewed(connection.api, made.asked, plan.revision, reviewed);
  if (!dryRun && reviewed === undefined && plan.changes.length > 0) requireAnswers(plan, call, shell);
  const consent = dryRun ? {} : await askForConsent(shell, plan.stakes, confirmedVolumes(call));
  if (!dryRun && warnings.length > 0)
    await confirm(shell, `this plan has ${counted(warnings.length, "warning")}`, isAgreedTo(plan, call));
  const isCommitted = !dryRun && plan.changes.length > 0;
  if (isCommitted) for (const project of made.projects) await project.confirmEmptyStart();
  if (isCommitted) for (const project of made.projects) await project.confirmClosedRoutes(isAgreedTo(plan, call));
  if (isCommitted) await made.upload();
  const cluster = await applyClusterFileBeside(clusterFile, connection, call, shell);
  const commit = async () => (isCommitted ? commitPlan(made, connection, consent) : null);
  const written = dryRun ? null : await commitWithSecrets(made, connection.api, commit);
  const result = {
    ...(call.output === "json" && planResult(made, warnings)),
    dryRun,
    changed: written?.changed ?? (!dryRun && made.changedSecrets.length > 0),
    index: written?.index ?? null,
    ...cluster,
  };
  if (written !== null && plan.rollouts !== undefined) shell.err("to follow its host deployments: aether rollout status\n");
  printResult(call, shell, result, summarisePlan(made, written));
  if (written !== null && !call.switched("detach")) await followChanges(plan.changes, written, session);
  return exit.done;
}

/** `--revision` answers the plan's warnings, but starts no rollout: it stands for the files, and not for the moment at which hosts reboot. */
const isAgreedTo = ({ rollouts = [] }: MadePlan["plan"], call: Invocation): boolean =>
  call.switched("yes") || (call.text("revision") !== undefined && rollouts.length === 0);
