/** What stops a valid plan, whether it is applied or proposed. */
import { formatConfirmFlags } from "@aether/core/internal/delivery/copies/questions";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import type { Plan } from "@aether/core/internal/sources/apply/shapes";
import type { Invocation } from "../base/terminal/command.ts";
import { exit, Failure } from "../base/terminal/failure.ts";
import { printable } from "../base/terminal/printable.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { refuseTakenPorts } from "../delivery/deploy/taken-ports.ts";
import type { MadePlan } from "./plan.ts";

export function requireFreePorts({ plan, projects }: MadePlan): void {
  const services = plan.changes
    .filter(({ kind, name }) => kind === "application" && projects.some((project) => project.name === name))
    .flatMap(({ deployments = [] }) => deployments.map((id) => ({ name: serviceOf(id), action: "release" }) as const));
  refuseTakenPorts(plan.fit.waiting, { services });
}

/** `--yes` does not say that a copy may use another's data. A person at a terminal reads the questions among the warnings. */
export function requireAnswers({ questions = [] }: Pick<Plan, "questions">, call: Invocation, shell: Shell): void {
  const open = questions.filter(({ key }) => !call.texts("confirm-copy").includes(key));
  if (open.length === 0 || (shell.inIsTerminal && !call.switched("yes"))) return;
  const hint = `if that is what you want, add --yes ${printable(formatConfirmFlags(open))}`;
  throw new Failure(
    exit.rejected,
    `--yes alone does not agree to this: ${printable(open.map(({ text }) => text).join("; "))}`,
    hint,
  );
}
