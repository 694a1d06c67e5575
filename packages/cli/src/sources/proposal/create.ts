/** `aether proposal create FILE…`. */
import { withChangedSpecs } from "@aether/core/internal/sources/apply/shapes";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readAllFiles } from "../files.ts";
import { makePlan, type MadePlan } from "../plan.ts";
import { requireFreePorts } from "../plan-checks.ts";
import { submitProposal } from "./requests.ts";
import { formatSubmission } from "./text.ts";

const uploadHint = "a proposal uploads nothing; name an image, or an artifact that the cluster has: aether artifact list";

export const run: Run = async (call, shell) => {
  const files = await readAllFiles(call, shell);
  if (files.clusters.length > 0) throw usage("a cluster's own file cannot be proposed", "name the other files");
  return withConnection(call, shell, async (connection) => {
    const made = await makePlan(files, { connection, call, shell });
    const { request, asked, plan, projects } = made;
    await requireProposable(made);
    if (projects.length > 0) shell.err("note: a proposal carries no password; those that the cluster has stay as they are\n");
    const explainUpload = (error: unknown): never => {
      // The plan has found all that the files name, but it took the uploads as done. So what the submission lacks is one of them.
      const lacksUpload = error instanceof Failure && error.reason === "not_found" && (asked.uploads ?? []).length > 0;
      throw lacksUpload ? new Failure(error.code, error.message, uploadHint, error.reason) : error;
    };
    const changed = withChangedSpecs(request, plan.changes);
    const proposal = await submitProposal(connection.api, changed, call.text("reason") ?? "").catch(explainUpload);
    printResult(call, shell, proposal, formatSubmission(proposal));
    return exit.done;
  });
};

/** What only the author's computer knows of the Compose projects, and so no approval could check. */
export async function requireProposable(made: MadePlan): Promise<void> {
  const { projects, changedSecrets } = made;
  requireFreePorts(made);
  if (changedSecrets.length > 0)
    throw usage(
      `a proposal carries no secret, so it would lack the new value of ${changedSecrets.join(", ")}`,
      "set it first: aether secret set NAME -",
    );
  for (const project of projects) await project.confirmEmptyStart();
}
