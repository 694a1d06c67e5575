import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { hasStakes } from "@aether/core/internal/cluster/consent/shapes";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { artifactsOf } from "@aether/core/internal/workloads/spec/artifacts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { readContexts } from "../../base/context/contexts.ts";
import { nullIfNotFound, orNull, readWorkload } from "../../base/placement/read.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes, stakesText } from "../../base/terminal/confirm-stakes.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { askWorkload } from "./change.ts";
import { readWorkloadFile } from "./file.ts";
import { listBackupWarnings, listFitWarnings } from "./fit-warnings.ts";
import { followStart } from "./follow.ts";
import { describeMachineChange } from "./machine-change.ts";
import { checkLocalArtifact, fitFile, pinnedSpec } from "./pin.ts";
import { previewText, unpinned } from "./preview.ts";
import { changedFields } from "./spec-text.ts";
import { warn, warnOfUnknownNames } from "./warnings.ts";
import { withWorkloads } from "./with-workloads.ts";

/** `aether run FILE`. */
export const run: Run = async (call, shell) => {
  const parsed = await readWorkloadFile(call.arg("file"), call.text("name"), shell.env);
  warn(shell, parsed.warnings);
  await (call.switched("dry-run") ? dryRun : declare)(parsed, call, shell);
  return exit.done;
};

const declare = (parsed: ParsedWorkload, call: Invocation, shell: Shell): Promise<void> =>
  withWorkloads(call, shell, async (connection) => {
    const { api } = connection;
    const { name } = parsed;
    const spec = await pinnedSpec(await fitFile(parsed, connection, shell), connection, shell, true);
    await warnOfUnknownNames(connection, shell, [{ name, spec }], spec.tenant);
    warn(shell, await listBackupWarnings(api, { object: { kind: "workload", name, spec }, specs: [spec] }));
    const stakes = await readStakes(api, DeclareWorkload.unparsed(name, { spec }));
    const consent = await confirmStakes(shell, stakes, confirmedVolumes(call));
    const atNextRestart = call.switched("at-next-restart");
    if (spec.template.kind === "vm") await announceMachineChange(api, shell, parsed.name, spec, atNextRestart);
    let written = await clientOf(api).workloads.declare(
      name,
      once({ body: { spec, ...(atNextRestart && { atNextRestart }), ...consent } }),
    );
    if (!written.changed && spec.schedule === undefined) {
      const { state } = await readWorkload(api, name);
      if (state === "succeeded" || state === "failed" || state === "degraded") written = await askWorkload(api, name, "start");
    }
    if (!written.changed) shell.err(`${name} is unchanged\n`);
    await followStart(connection, name, written, call, shell);
  });

async function announceMachineChange(api: Api, shell: Shell, name: string, spec: WorkloadSpec, isDeferred: boolean) {
  const change = describeMachineChange(await orNull(readWorkload(api, name)), spec, isDeferred);
  if (change !== undefined) shell.err(`${change.text}\n`);
}

/** Without a cluster it checks the file alone. */
async function dryRun(parsed: ParsedWorkload, call: Invocation, shell: Shell): Promise<void> {
  const { name, warnings = [] } = parsed;
  if ((await readContexts(shell.home)).contexts.length === 0) {
    await checkLocalArtifact(parsed);
    const { spec, sources } = unpinned(parsed);
    const words = `${previewText(spec, sources)}\nthe file of ${name} is valid; there is no cluster to compare it with`;
    return printResult(call, shell, { name, spec, sources, warnings }, words);
  }
  await withWorkloads(call, shell, async (connection) => {
    const spec = await pinnedSpec(await fitFile(parsed, connection, shell), connection, shell, false);
    const unknown = await warnOfUnknownNames(connection, shell, [{ name, spec }], spec.tenant);
    const unfit = warn(shell, await listFitWarnings(connection.api, { object: { kind: "workload", name, spec }, specs: [spec] }));
    const before = await readWorkload(connection.api, name).catch(nullIfNotFound);
    const changes = before === null ? [] : changedFields(before.spec, spec);
    const update =
      changes.length === 0 ? `has this spec already, and is ${before?.state}` : `would be updated: ${changes.join(", ")}`;
    const uploads = artifactsOf(spec.template).map(({ digest }) => digest);
    const stakes = await readStakes(connection.api, DeclareWorkload.unparsed(name, { spec }), uploads);
    const change = describeMachineChange(before, spec, call.switched("at-next-restart"));
    const advice = change?.takesEffect === "by-restart" ? "; with --at-next-restart it runs on until you restart it" : "";
    const effect = change === undefined ? "" : `\n${change.text}${advice}`;
    const words = `${previewText(spec)}\n${stakesText(stakes)}${name} ${before === null ? "would be created" : update}${effect}`;
    const result = { name, exists: before !== null, changes, spec, warnings: [...warnings, ...unknown, ...unfit] };
    printResult(
      call,
      shell,
      { ...result, ...(change && { takesEffect: change.takesEffect }), ...(hasStakes(stakes) && { stakes }) },
      words,
    );
  });
}
