/** Follows a machine until it has reached the goal of a verb, has failed, or waits for a person. */
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import type { Api } from "../../base/context/api.ts";
import { waitOutOutage } from "../../fencing/fence/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { readMachine } from "./api.ts";
import { statusText, titleOf } from "./text.ts";
import { Timeline } from "./timeline.ts";

export interface Goal {
  /** Completes "it is". */
  readonly what: string;
  readonly isReached: (machine: MachineDetail) => boolean;
}

export interface Asked {
  readonly name: string;
  /** The log index of the request. The machine's events are shown from there on. */
  readonly index: number;
}

const patienceMs = 30 * 60_000;

/** Resolves with the machines as they are at the end. When one cannot get there, the others are still followed. */
export async function followMachines(
  api: Api,
  asked: readonly Asked[],
  goal: Goal,
  call: Invocation,
  shell: Shell,
): Promise<MachineDetail[]> {
  const progress = follow(shell);
  const open = new Map(asked.map(({ name, index }) => [name, new Timeline(name, index - 1)]));
  const seen = new Map<string, MachineDetail>();
  const failures = new Array<Failure>();
  const probe = async (): Promise<Probed<null>> => {
    let advanced = false;
    for (const [name, timeline] of open) {
      const machine = await readMachine(api, name);
      for (const entry of await timeline.readNewEntries(api)) {
        progress.printLine(timeline.describe(entry, asked.length > 1 ? `${name}: ` : "").text.trimEnd());
        advanced = true;
      }
      seen.set(name, machine);
      const failure = goal.isReached(machine) ? null : findFailure(machine, goal);
      if (failure) failures.push(failure);
      if (failure !== undefined) open.delete(name);
    }
    const first = seen.get(open.keys().next().value ?? "");
    return first === undefined ? { ready: null } : { waiting: waitingText(first), advanced };
  };
  const hint = "the cluster goes on; see: aether machine list --watch";
  const what = `${asked.map(({ name }) => name).join(", ")} is ${goal.what}`;
  const waiting = {
    what,
    hint,
    withinMs: call.duration("timeout") ?? patienceMs,
    everyMs: 400,
    inform: (text: string) => progress.inform(text),
  };
  try {
    await untilInterrupted(shell, () => waitFor(waiting, () => probe().catch(waitOutOutage)), hint);
  } finally {
    progress.end();
  }
  for (const { message, hint: next } of failures.slice(1)) shell.err(`error: ${message}\nhint: ${next}\n`);
  if (failures[0] !== undefined) throw failures[0];
  return [...seen.values()];
}

function waitingText(machine: MachineDetail): string {
  const { waits } = machine;
  if (waits === null) return statusText(machine);
  const until = waits.until === null ? "" : `, until ${momentText(waits.until).slice(0, -3)}`;
  return `${statusText(machine)}${until}${waits.next.includes(" history ") ? "" : `; if it is stuck: ${printable(waits.next)}`}`;
}

/** Undefined while it is on its way. */
function findFailure(machine: MachineDetail, goal: Goal): Failure | undefined {
  const { name, phase, request, failure, held, waits } = machine;
  const next = printable(waits?.next ?? `aether machine show ${name}`);
  if (phase === "failed" && request === null)
    return new Failure(
      exit.failed,
      printable(`${titleOf(machine)} has failed (${failure?.reason}): ${failure?.evidence}`),
      `next: ${next}`,
    );
  if (held) return new Failure(exit.rejected, statusText(machine), `next: ${next}`);
  const isAtRest = phase === "retired" || (request === null && (phase === "active" || phase === "draining"));
  return isAtRest
    ? new Failure(
        exit.rejected,
        `${titleOf(machine)} is ${phase}, and not ${goal.what}: somebody has ended that`,
        `see: aether machine history ${name}`,
      )
    : undefined;
}
