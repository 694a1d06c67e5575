/** Follows a rollout like any operation, and adds the console output of the nodes whose trial has failed. */
import type { OperationAnswer, TargetSummary } from "@aether/core/internal/maintenance/operation/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTrialConsole } from "../../metal/lab/trial-console.ts";
import { reportEnd, watchOperation } from "../operation/follow.ts";
import { evidenceText, hasFailed } from "../operation/picture.ts";

export interface FailedTrial {
  readonly node: string;
  readonly why: string;
  readonly evidence: readonly { readonly title: string; readonly text: string }[];
}

const failuresMax = 3;
const linesMax = 25;

export async function followRollout(api: Api, operation: string, call: Invocation, shell: Shell): Promise<void> {
  const ended = await watchOperation(api, operation, shell);
  try {
    await reportEnd(api, ended, call, shell);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The node's own evidence has been printed.
    const consoles = failedTargets(ended).map(async (target) => ({
      ...target,
      evidence: await readConsole(api, target, call, shell),
    }));
    shell.err(formatFailures(await Promise.all(consoles).catch(() => []), false));
    throw error;
  }
}

export const readFailures = (
  api: Api,
  rollout: OperationAnswer,
  call: Invocation,
  shell: Shell,
): Promise<readonly FailedTrial[]> =>
  Promise.all(
    failedTargets(rollout).map(async (target) => {
      const { evidence } = await clientOf(api).operations.target(rollout.id, target.node);
      return { node: target.node, why: target.why, evidence: [...evidence, ...(await readConsole(api, target, call, shell))] };
    }),
  );

const failedTargets = ({ targets }: OperationAnswer): readonly TargetSummary[] => targets.filter(hasFailed).slice(0, failuresMax);

/** A target that has only `failed` had no trial. */
async function readConsole(
  api: Api,
  { node, state }: TargetSummary,
  call: Invocation,
  shell: Shell,
): Promise<FailedTrial["evidence"]> {
  const text = state === "failed" ? null : await readTrialConsole(api, node, call, shell);
  return text === null ? [] : [{ title: "console of its last trial", text }];
}

export const formatFailures = (failures: readonly FailedTrial[], wide: boolean): string =>
  failures.map((failure) => evidenceText(failure, wide ? Infinity : linesMax)).join("");
