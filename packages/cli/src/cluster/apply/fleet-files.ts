/** `aether apply` of nothing but the objects for machines, and the cluster's own file. */
import { allKinds, specsIn, type FleetSpec } from "@aether/core/internal/metal/fleet-file/kinds";
import type { FleetPlan } from "@aether/core/internal/metal/fleet-file/plan";
import { placeFault, readFleet, type Document } from "@aether/core/internal/metal/fleet-file/read";
import { fromFleetSpec } from "@aether/core/internal/sources/object/kinds";
import { clientOf, once, type Written } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { warnOfImages } from "../../maintenance/rollout/image-fault.ts";
import { faultsFailure } from "../../metal/fleet-file/files.ts";
import { lockFlakes } from "../../metal/fleet-file/lock-flakes.ts";
import { planText, shownChange } from "../../metal/fleet-file/plan-text.ts";
import { applyClusterFileBeside } from "./cluster-file.ts";
import { requireReviewed } from "./reviewed-revision.ts";

interface Files {
  readonly documents: readonly Document[];
  readonly objects: FleetSpec;
  readonly cluster: Document | undefined;
}

const timeoutMs = 30_000;

export async function applyFleetFiles(
  documents: readonly Document[],
  cluster: Document | undefined,
  call: Invocation,
  shell: Shell,
): Promise<number> {
  const { fleet: objects, faults } = readFleet(documents);
  if (faults.length > 0) throw faultsFailure(faults);
  return await withConnection(call, shell, (connection) => apply({ documents, objects, cluster }, connection, call, shell));
}

async function apply(files: Files, connection: Connection, call: Invocation, shell: Shell): Promise<number> {
  const body = { objects: await lockFlakes(files.objects, shell), prune: call.switched("prune") };
  const plan = await fetchPlan(files, body, connection);
  const { revision, changes } = plan;
  // A revision identifies a plan. `--revision` names the one that a person has reviewed in a dry run, and stands in for their confirmation.
  const dryRun = call.switched("dry-run");
  const reviewed = call.text("revision");
  const rollOut = plan.rollouts !== undefined;
  const warnings = [...plan.warnings, ...(plan.rollouts ?? [])];
  if (call.output !== "json") shell.out(planText(changes));
  await warnOfImages(connection.api, changes, shell);
  for (const warning of warnings) shell.err(`warning: ${warning}\n`);
  if (changes.length > 0 && reviewed !== undefined)
    await requireReviewed(connection.api, { objects: fromFleetSpec(body.objects), prune: body.prune }, revision, reviewed);
  if (!dryRun && warnings.length > 0)
    await confirm(shell, `this plan has ${counted(warnings.length, "warning")}`, isAgreedTo(plan, call));
  const cluster = await applyClusterFileBeside(files.cluster, connection, call, shell);
  const options = once({ body: { ...body, revision, ...(rollOut && { rollOut }) }, timeoutMs });
  const written = dryRun || changes.length === 0 ? null : await clientOf(connection.api).declarations.apply(options);
  if (written !== null && rollOut) shell.err("to follow its host deployments: aether rollout status\n");
  const result = {
    revision,
    dryRun,
    changed: written?.changed ?? false,
    index: written?.index ?? null,
    changes: changes.map(shownChange),
    warnings,
  };
  printResult(call, shell, { ...result, unlisted: plan.unlisted, ...cluster }, summary(files, plan, written, body.prune));
  return exit.done;
}

/** `--revision` answers the plan's warnings, but starts no rollout: it stands for the files, and not for the moment at which hosts reboot. */
export const isAgreedTo = ({ rollouts = [] }: { readonly rollouts?: readonly string[] }, call: Invocation): boolean =>
  call.switched("yes") || (call.text("revision") !== undefined && rollouts.length === 0);

async function fetchPlan(
  { documents }: Files,
  body: { objects: FleetSpec; prune: boolean },
  { api }: Connection,
): Promise<FleetPlan> {
  if (Buffer.byteLength(JSON.stringify(body)) > 2 ** 20)
    throw usage("the objects take more than 1 MiB, which no cluster holds", "declare fewer");
  const plan = await clientOf(api).declarations.plan({ body, timeoutMs });
  if (plan.faults.length > 0)
    throw faultsFailure(
      plan.faults.map((fault) => placeFault(documents, fault) ?? fault),
      exit.rejected,
    );
  return plan;
}

function summary(
  { objects }: Files,
  { changes, revision, unlisted }: FleetPlan,
  written: Written | null,
  prune: boolean,
): string {
  const kept =
    prune || unlisted === 0 ? "" : `\nkept: ${counted(unlisted, "object")} that the files do not have; --prune removes such`;
  if (changes.length === 0)
    return `no changes in ${counted(allKinds.flatMap((kind) => specsIn(objects, kind)).length, "object")}${kept}`;
  const count = counted(changes.length, "change");
  if (written !== null) return `applied ${count} of revision ${revision} in entry ${written.index}${kept}`;
  return `${count}, none applied; to apply exactly these, run this again with --revision ${revision} in place of --dry-run${kept}`;
}
