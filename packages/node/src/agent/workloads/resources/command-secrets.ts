/** The secrets that a task's commands name. */
import { listCommandsWithSecrets } from "@aether/core/internal/workloads/spec/commands";
import { referencesIn } from "@aether/core/internal/workloads/spec/secrets";
import type { Inputs, Task } from "../runtime/runtime.ts";
import { redactedLines } from "./check-output.ts";
import { extractSecretText, withSecrets, type SecretOf } from "./secrets.ts";

const errorCharsMax = 1_000;

/** Throws if a secret cannot be read, so that a missing one fails the start and not a later check or hook. */
export function commandInputs({ template, tenant }: Task, read: SecretOf): Pick<Inputs, "secrets"> {
  if (template.commandSecrets !== true) return {};
  const words = listCommandsWithSecrets(template).flatMap((command) => command.words);
  const values = referencesIn(words, tenant).map((reference) => extractSecretText(reference, read(reference.path, reference)));
  return {
    secrets: {
      fill: (text) => withSecrets(text, tenant, read),
      hide: (text) => redactedLines([text], values, errorCharsMax).join(""),
    },
  };
}
