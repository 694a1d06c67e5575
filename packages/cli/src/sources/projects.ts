/** The Compose files of `aether apply`, `diff` and `validate`. They are read after the others, because what they become depends on the cluster. */
import { dirname, resolve } from "node:path";
import { declareComposeProject, repeatedObjects } from "@aether/core/internal/sources/file/read";
import { withKnownStage, type ComposeInput } from "@aether/node/internal/delivery/compose/to-blueprint";
import type { Connection } from "../base/context/connection.ts";
import { ownTenant } from "../base/pki/person.ts";
import type { Invocation } from "../base/terminal/command.ts";
import { exit } from "../base/terminal/failure.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { readSecretVariables } from "../delivery/compose/cluster-secrets.ts";
import { readAsCommit, thisComputer } from "../delivery/compose/computer.ts";
import { prepareProject, type ComposeBlueprint } from "../delivery/compose/deploy.ts";
import { nameFiles, readInput } from "../delivery/compose/load.ts";
import { chosenName } from "../delivery/deploy/copies.ts";
import { fileWarnings } from "../delivery/deploy/preview.ts";
import { faultsFailure } from "../metal/fleet-file/files.ts";
import { warn } from "../workloads/workload/warnings.ts";
import type { Files } from "./files.ts";

export interface ProjectSession {
  readonly call: Invocation;
  readonly shell: Shell;
  /** `aether validate` has none. */
  readonly connection?: Connection;
}

/** Prints the warnings. `ofSops`: the secrets that a commit would set. */
export async function addProjects(files: Files, session: ProjectSession, ofSops: readonly string[]): Promise<Files> {
  const { call, shell, connection } = session;
  const objects = [...files.objects];
  const warnings = [...files.warnings];
  const projects: ComposeBlueprint[] = [];
  for (const file of files.composeFiles) {
    const input = await readProjectInput(file, files.isCommit, session, ofSops);
    const project = prepareProject(input, shell, () => call.switched("start-empty"));
    const blueprint =
      connection === undefined ? project : await project.forCluster(connection.api, await ownTenant(connection.context));
    projects.push(project);
    objects.push(...declareComposeProject(file, blueprint).objects);
    warnings.push(...warn(shell, fileWarnings(blueprint)));
    if (connection !== undefined) for (const line of project.listPlanLines()) shell.err(`${line}\n`);
  }
  const faults = repeatedObjects(objects);
  if (faults.length > 0) throw faultsFailure(faults, exit.usage, "docs/guides/delivery/compose-keys.md");
  return { ...files, objects, warnings, projects };
}

async function readProjectInput(
  file: string,
  isCommit: boolean,
  { call, shell, connection }: ProjectSession,
  ofSops: readonly string[],
): Promise<ComposeInput> {
  const computer = isCommit ? await readAsCommit(dirname(resolve(file))) : thisComputer(shell.env);
  const choices = { name: chosenName(call), stage: call.text("stage") };
  const named = nameFiles(call, computer, file);
  const secretVariables = await readSecretVariables(named, computer, shell, { connection, ofSops, choices });
  const input = readInput({ ...named, secretVariables }, computer, choices);
  return { ...input, choices: withKnownStage(choices, input.project) };
}
