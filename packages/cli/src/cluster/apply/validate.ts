/** `aether validate FILE…`. */
import { jsonSchemas } from "@aether/core/internal/sources/file/json-schema";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { isProfile, loadProfile } from "../../sites/profile/files.ts";
import { inFile } from "../../sources/files.ts";
import { readForReview, withProjects } from "../../sources/review.ts";
import { withAbsolutePaths } from "../../workloads/workload/file.ts";
import { checkLocalArtifact } from "../../workloads/workload/pin.ts";
import { readClusterFile } from "../provision/cluster-plan.ts";
import { findClusterFile } from "./cluster-file.ts";

export const run: Run = async (call, shell) => {
  const kind = call.text("schema");
  if ((kind === undefined) === (call.texts("file").length === 0))
    throw usage("name files, or give --schema", "see: aether validate --help");
  if (kind !== undefined) {
    const schemaOf = Object.hasOwn(jsonSchemas, kind) ? jsonSchemas[kind] : undefined;
    if (schemaOf === undefined)
      throw usage(`--schema takes ${Object.keys(jsonSchemas).join(", ")}`, "for example: --schema blueprint");
    shell.out(`${JSON.stringify(schemaOf(), null, 2)}\n`);
    return exit.done;
  }
  const profiles: string[] = [];
  for (const path of call.texts("file")) if (await isProfile(path)) profiles.push(path);
  for (const path of profiles) await loadProfile(path);
  const texts = (flag: string) => call.texts(flag).filter((text) => flag !== "file" || !profiles.includes(text));
  const { sopsFiles, secrets, ...files } = await readForReview({ ...call, texts }, shell);
  const ofSops = secrets.map(({ name }) => name);
  const { objects, clusters, others, projects, warnings } = await withProjects(files, { call, shell }, ofSops);
  const cluster = findClusterFile(clusters);
  if (cluster !== undefined) await readClusterFile(cluster.file, shell);
  for (const { document, workloads } of objects)
    for (const workload of workloads) await inFile(document.file, checkLocalArtifact(withAbsolutePaths(document.file, workload)));
  const listed = objects.map(({ kind: noun, name, document }) => ({ noun, name, file: document.file }));
  const found = [
    ...(objects.length > 0 || profiles.length === 0 ? [counted(objects.length, "object")] : []),
    ...(profiles.length > 0 ? [counted(profiles.length, "profile")] : []),
    ...(cluster === undefined ? [] : ["the cluster's own file"]),
  ].join(" and ");
  const result = { objects: listed, secrets, cluster: cluster?.file ?? null, warnings };
  printResult(
    call,
    shell,
    result,
    `no faults in ${counted(clusters.length + others.length + projects.length + sopsFiles.length + profiles.length, "file")}: ${found}`,
  );
  return exit.done;
};
