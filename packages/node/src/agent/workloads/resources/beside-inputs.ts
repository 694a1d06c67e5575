/** The variables, files and command of the programs that run beside a service (runtime/beside.ts). No copy of their secrets is kept. */
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { referencesIn, referenceText } from "@aether/core/internal/workloads/spec/secrets";
import { askMembers, requireValue } from "../../storage/backup/secrets.ts";
import { openBeside, type BesideSources, type OpenBeside } from "../runtime/beside.ts";
import { makeRunFolder } from "../runtime/launcher.ts";
import { fillText, fillWord } from "../runtime/references.ts";
import type { Inputs, Task } from "../runtime/runtime.ts";
import type { FetchSecrets } from "./fetch-secrets.ts";
import { fileWithSecrets, hasSecretFile, secretsIn, withSecrets, type SecretOf } from "./secrets.ts";

export interface NodeSources extends Omit<BesideSources, "inputsOf"> {
  readonly fetchSecrets?: FetchSecrets | undefined;
}

export const besideOn =
  (sources: NodeSources): OpenBeside =>
  (request) =>
    openBeside({ ...sources, inputsOf: (task, command, signal) => readInputs(sources, task, command, signal) }, request);

async function readInputs(sources: NodeSources, task: Task, command: readonly string[], signal: AbortSignal) {
  const { template, tenant } = task;
  const hasCommandSecrets = template.commandSecrets === true;
  const texts = [...Object.values(template.environment), ...template.files.map(({ content }) => content)];
  const read = await fetchAll(sources, task, [...texts, ...(hasCommandSecrets ? command : [])], signal);
  const fill = (text: string): string => withSecrets(fillLeniently(fillText, task, text), tenant, read);
  const files: Inputs["files"][number][] = [];
  for (const [at, { path, content, mode }] of template.files.entries()) {
    const source = join(makeRunFolder(task), `file-${at}`);
    await writeFile(source, fileWithSecrets(fillLeniently(fillText, task, content), tenant, read), { mode: 0o600 });
    await chmod(source, task.account ? mode & 0o700 : mode);
    files.push({ path, source, mode });
  }
  return {
    environment: Object.fromEntries(Object.entries(template.environment).map(([name, text]) => [name, fill(text)])),
    command: command.map((word) => (hasCommandSecrets ? fill(word) : fillLeniently(fillWord, task, word))),
    files,
    userData: undefined,
    secrets: { fill: (text: string) => withSecrets(text, tenant, read), hide: (text: string) => text },
  };
}

/** The task has no ports and no peers, and reaches no service. A text that names one of these stays as it is. */
function fillLeniently(fill: typeof fillText, task: Task, text: string): string {
  try {
    return fill(task, text);
  } catch {
    return text;
  }
}

async function fetchAll(
  { dataDir, fetchSecrets }: NodeSources,
  { tenant, workload }: Task,
  texts: readonly string[],
  signal: AbortSignal,
): Promise<SecretOf> {
  const references = referencesIn(texts, tenant).filter((reference) => !hasSecretFile(dataDir, reference));
  const wanted = [...new Set(references.map(referenceText))];
  if (fetchSecrets === undefined || wanted.length === 0) return secretsIn(dataDir);
  const answers = await askMembers(() => fetchSecrets(wanted), signal);
  return (path, part) => {
    const at = wanted.indexOf(referenceText({ ...part, path }));
    if (at < 0) return secretsIn(dataDir)(path);
    const answer = answers[at];
    // A restore brings a secret that the cluster lacks back only at its end, so its programs must do without.
    if (answer !== undefined && "fault" in answer && !answer.isOutage) return Buffer.alloc(0);
    return requireValue(answer, `cannot read the secret ${path} of ${workload}`);
  };
}
