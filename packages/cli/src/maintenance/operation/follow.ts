/** Reads operations, prints one, and follows one to its end. The commands of each kind use it. */
import { stripVTControlCharacters } from "node:util";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { wrapped } from "../../base/terminal/table.ts";
import {
  blockerLines,
  countsText,
  drawOperation,
  evidenceText,
  hasFailed,
  stateText,
  statusText,
  summaryText,
} from "./picture.ts";

type Output = Pick<Invocation, "output">;

/** The most nodes that a table lists, unless the output is wide or JSON. */
const listedMax = 30;
const evidenceLinesMax = 15;

export const readOperation = (api: Api, id: string, limit?: number): Promise<OperationAnswer> =>
  clientOf(api).operations.get(id, { query: limit === undefined ? {} : { limit } });

/** The argument `id`; else the one that is open, or the newest. */
export async function chosenOperation(api: Api, call: Invocation): Promise<string> {
  const given = call.args["id"]?.toLowerCase();
  if (given !== undefined && !/^[0-9a-f]{8}$/.test(given))
    throw usage("an operation's id is 8 hex digits", "see: aether operation list");
  if (given !== undefined) return given;
  const { operations } = await clientOf(api).operations.list();
  const open = operations.filter(({ endedAt }) => endedAt === null);
  if (open.length > 1) throw usage(`${open.length} operations are open`, `name one: ${open.map(({ id }) => id).join(", ")}`);
  const chosen = open[0] ?? operations.at(-1);
  if (chosen === undefined) throw new Failure(exit.notFound, "there was no operation lately", "see: aether operation --help");
  return chosen.id;
}

/** Prints the operation as picture.ts draws it, with the logs of its first failed node; or prints its JSON. */
export async function printOperation(api: Api, id: string, call: Output, shell: Shell): Promise<void> {
  const operation = await readOperation(api, id, call.output === "table" ? listedMax : undefined);
  if (call.output === "json") return shell.out(`${JSON.stringify(operation)}\n`);
  shell.out(drawOperation(operation, shell, call.output === "wide") + (await firstEvidence(api, operation)));
}

/** Follows the operation and prints how it ended. Throws unless it completed; with `wanted` "cancelled", only if it needs an operator. */
export async function followOperation(
  api: Api,
  id: string,
  call: Invocation,
  shell: Shell,
  wanted: "completed" | "cancelled" = "completed",
): Promise<void> {
  await reportEnd(api, await watchOperation(api, id, shell), call, shell, wanted);
}

export async function reportEnd(
  api: Api,
  ended: OperationAnswer,
  call: Invocation,
  shell: Shell,
  wanted: "completed" | "cancelled" = "completed",
): Promise<void> {
  const { id } = ended;
  const endedAsWanted = wanted === "cancelled" ? ended.state !== "needs-operator" : ended.state === "completed";
  if (call.output === "json") printResult(call, shell, await readOperation(api, id), "");
  else if (endedAsWanted) shell.out(`${summaryText(ended)}\n`);
  if (endedAsWanted) return;
  shell.err(await firstEvidence(api, ended));
  const resume = ended.blocker === null ? "" : `; when the cause is removed: ${ended.blocker.command}`;
  throw new Failure(exit.failed, summaryText(ended), `see: aether operation show ${id}${resume}`);
}

/** Tells its progress on stderr until it ends: on a terminal as the picture, drawn in place, and elsewhere as lines. */
export function watchOperation(api: Api, id: string, shell: Shell): Promise<OperationAnswer> {
  const tell = shell.errIsTerminal ? pictureInPlace(shell) : changeLines(shell);
  const watch = async (): Promise<OperationAnswer> => {
    for await (const { now } of poll(shell, () => readOperation(api, id, listedMax))) {
      tell(now);
      if (now.endedAt !== null) return now;
    }
    throw new Error("a poll does not end");
  };
  const hint = `it goes on; follow it: aether operation show ${id} --watch; or: aether operation cancel ${id}`;
  return untilInterrupted(shell, watch, hint);
}

/** The logs that were collected from the first node that failed; "" if none has failed. */
async function firstEvidence(api: Api, { id, targets }: OperationAnswer): Promise<string> {
  const failed = targets.find(hasFailed);
  return failed === undefined ? "" : evidenceText(await clientOf(api).operations.target(id, failed.node), evidenceLinesMax);
}

/** When the screen has no room for all targets, those of the lowest rank are shown. */
function displayRank(target: OperationAnswer["targets"][number]): number {
  if (hasFailed(target)) return 0;
  if (target.state === "active") return 1;
  return target.state === "preparing" ? 2 : 3;
}

/** Returns a function that draws the operation over its previous picture. */
export function pictureInPlace(
  shell: Pick<Shell, "err" | "columns" | "rows" | "paintErr">,
): (operation: OperationAnswer) => void {
  const heightOf = (text: string): number =>
    stripVTControlCharacters(text)
      .trimEnd()
      .split("\n")
      .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / shell.columns)), 0);
  let drawn = "";
  return (operation) => {
    const draw = (targets: OperationAnswer["targets"]) =>
      drawOperation({ ...operation, targets }, { columns: shell.columns, paint: shell.paintErr })
        .split("\n")
        // A command stays one line, so that it can be copied.
        .flatMap((line) => (line.startsWith("next: ") ? line : wrapped(line, shell.columns)))
        .join("\n");
    // The cursor cannot go back above the screen's top. The table of nodes has three lines besides its rows.
    const room = Math.max(0, (shell.rows?.() ?? 24) - heightOf(draw([])) - 4);
    const kept = new Set(operation.targets.toSorted((a, b) => displayRank(a) - displayRank(b)).slice(0, room));
    const picture = draw(operation.targets.filter((target) => kept.has(target)));
    if (picture !== drawn) shell.err(`${drawn === "" ? "" : `\u001B[${heightOf(drawn)}A\u001B[J`}${picture}`);
    drawn = picture;
  };
}

/** With few nodes each step has a line. With many, each failure has one, and each tenth of a wave. */
export function changeLines(shell: Pick<Shell, "err">): (operation: OperationAnswer) => void {
  const told = new Map<string, string>();
  const tell = (subject: string, state: string, line: string): void => {
    if (told.get(subject) !== state && line !== "") shell.err(`${momentText(Date.now())}  ${line}\n`);
    told.set(subject, state);
  };
  return (operation) => {
    const { wave, waves, total, targets } = operation;
    const current = waves[wave - 1];
    if (current !== undefined) {
      const tenth = total > listedMax ? Math.floor((10 * current.counts.done) / current.total) : 0;
      tell("the wave", `${wave} ${tenth}`, `wave ${wave} of ${waves.length}: ${countsText(current)}`);
    }
    for (const target of targets) {
      if (target.state === "pending" || target.state === "queued" || (total > listedMax && !hasFailed(target))) continue;
      tell(
        target.node,
        stateText(target),
        `${target.node}  ${[stateText(target), statusText(target)].filter(Boolean).join(": ")}`,
      );
    }
    const blocker = blockerLines(operation).join("; ");
    if (operation.endedAt === null) tell("the blocker", blocker, blocker);
  };
}
