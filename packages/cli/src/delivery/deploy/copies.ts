/** What `aether deploy` does for stages and previews: its flags, its questions, and the words about a lifetime. */
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { CopyDeclaration } from "@aether/core/internal/delivery/copies/commands";
import { formatConfirmFlags } from "@aether/core/internal/delivery/copies/questions";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

type CopyFields = CopyDeclaration & { readonly lifetimeMs?: number | null };

const lifetimeMsMax = 365 * 86_400_000;

/** The value of `--name`. */
export function chosenName(call: Invocation): string | undefined {
  const name = call.text("name");
  if (name !== undefined && !isName(name)) throw usage(`--name must be ${nameValue.rule}`, "for example --name shop-pr-12");
  return name;
}

/** What the blueprint and the flags say about the copy. It needs no cluster. */
export function readCopyFields(call: Invocation, { name, copy }: Blueprint): CopyFields {
  const confirm = [...(copy?.confirm ?? []), ...call.texts("confirm-copy")];
  const fields = { ...copy, ...(confirm.length > 0 && { confirm }) };
  const lifetime = call.text("lifetime");
  if (lifetime === undefined) return fields;
  if (lifetime === "none") return { ...fields, lifetimeMs: null };
  const lifetimeMs = parseDurationMs(lifetime);
  if (!(lifetimeMs >= 1_000 && lifetimeMs <= lifetimeMsMax))
    throw usage("--lifetime must be from 1s to 365d, or none", "for example --lifetime 3d");
  if (copy?.isPreview !== true)
    throw usage(`${name} is no preview, so it cannot have a lifetime`, "add a --name that neither the blueprint nor a stage has");
  return { ...fields, lifetimeMs };
}

/** Asks the plan's questions on the terminal, and fails without one. A dry run only shows them. Resolves with the keys that are agreed to. */
export async function answerQuestions(
  shell: Shell,
  name: string,
  { questions = [] }: DeployPlan,
  isDry: boolean,
): Promise<readonly string[]> {
  if (questions.length === 0) return [];
  const lines = questions.flatMap(({ text, hint }) => [`  ${text}`, `    ${hint}`]);
  shell.err(["This needs your consent:", ...lines.map(printable), ""].join("\n"));
  if (!isDry && !shell.inIsTerminal) {
    const hint = `if that is what you want, add ${printable(formatConfirmFlags(questions))}`;
    throw new Failure(exit.rejected, "this needs your consent, and there is no terminal to ask on", hint);
  }
  await confirmByName(shell, `This deploys ${name} as listed`, name, isDry);
  return questions.map(({ key }) => key);
}

export function lifetimeLines(name: string, { lifetime }: DeployPlan): readonly string[] {
  if (lifetime === undefined) return [];
  const { until, volumes, secrets } = lifetime;
  const deleted = [
    ...volumes.map((volumeName) => `the volume ${volumeName}`),
    ...secrets.map((secret) => `the secret ${secret}`),
  ];
  const expiry = `${name} is removed at ${momentText(until)} UTC, unless it is deployed again`;
  return deleted.length === 0 ? [expiry] : [expiry, `  deleted with it: ${deleted.join(", ")}`];
}
