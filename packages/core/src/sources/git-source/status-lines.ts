/** Puts the last log lines of a failed commit into its status, if the source's settings ask for that. */
import type { World } from "../../kernel/world.ts";
import { evaluateCommit, findCommitLines } from "./progress.ts";
import type { DueStatus, GitSource } from "./state.ts";

/** GitHub refuses a longer description. The other forges take more. */
export const descriptionCharsMax = 140;

/** The lines are read when the status is sent, so the source's row never has them. */
export function withLastLines(world: World, source: GitSource, status: DueStatus, now: number): DueStatus {
  const { applied, blocked, spec } = source.row;
  const isOfApplied = applied?.commit.id === status.commit && blocked?.commit.id !== status.commit;
  if (spec.forge?.logs !== true || status.state !== "failure" || !isOfApplied) return status;
  const found = findCommitLines(world, source, evaluateCommit(world, source, applied, now));
  return found === undefined ? status : { ...status, description: describeFailure(found.instance, found.lines) };
}

/** The instance, and as many of the last lines as fit. A stack trace ends with its frames, so the lines begin at the last that names an error. */
export function describeFailure(instance: string, all: readonly string[]): string {
  // GitHub also refuses characters of four bytes.
  const lines = all.map((line) => line.replaceAll(/[\u{10000}-\u{10FFFF}]/gu, "?"));
  const describe = (first: number): string => `${instance} failed: ${lines.slice(first).join(" | ")}`;
  const errorIndex = lines.findLastIndex((line) => errorWords.test(line) && !line.startsWith("at "));
  let first = errorIndex < 0 ? lines.length - 1 : errorIndex;
  while (first > 0 && describe(first - 1).length <= descriptionCharsMax) first--;
  const text = describe(first);
  return text.length <= descriptionCharsMax ? text : `${text.slice(0, descriptionCharsMax - 1)}…`;
}

const errorWords = /error|exception|fatal|panic|emerg/i;
