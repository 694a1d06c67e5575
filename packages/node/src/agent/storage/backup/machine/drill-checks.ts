/** What the guest of a drill must show. The check goes through the guest agent alone, so it needs no shell, and works under Windows. */
import { setTimeout as sleep } from "node:timers/promises";
import { isCount, isRecord } from "@aether/core/internal/kernel/json";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { askGuestAgent } from "../../../workloads/runtime/vm/qmp.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";

export interface Guest {
  readonly runFolder: string;
  /** The end of what it has written to its serial console. */
  readonly console: () => Promise<string>;
}

/** A request that is sent before the guest agent has started is never answered. */
const answerMs = 5_000;
const pollMs = 250;

/** Why the guest does not pass yet, or null. `until` is on the clock of `performance`. */
export async function findObstacle(
  guest: Guest,
  { drillCheck, drillConsole }: BackupPolicy,
  signal: AbortSignal,
  until: number,
): Promise<string | null> {
  if (drillConsole !== undefined && !(await guest.console()).includes(drillConsole))
    return "the console does not show the text of drill_console";
  if (drillConsole !== undefined && drillCheck === undefined) return null;
  const ask: Ask = (command, parameters = {}) =>
    askGuestAgent(guest.runFolder, command, parameters, AbortSignal.any([signal, AbortSignal.timeout(answerMs)]));
  if (!(await succeeds(ask("guest-ping")))) return "the guest agent does not answer";
  if (drillCheck === undefined) return null;
  return runCheck(ask, drillCheck, until).catch((error: unknown) => {
    const why = reasonOf(error).replaceAll(/[\p{Cc}\p{Cf}]/gu, " ");
    return `drill_check cannot run: ${why.slice(0, 200)}`;
  });
}

type Ask = (command: string, parameters?: object) => Promise<unknown>;

/** Its output is not taken, because a job's fault goes into the cluster's log. */
async function runCheck(ask: Ask, [path, ...arg]: readonly string[], until: number): Promise<string | null> {
  const started = await ask("guest-exec", { path, arg });
  const pid = isRecord(started) ? started["pid"] : undefined;
  // The last attempt gets a moment too, so that the fault tells its exit code.
  const giveUpAt = Math.max(until, performance.now() + answerMs);
  for (; performance.now() < giveUpAt; await sleep(pollMs)) {
    const status = await ask("guest-exec-status", { pid });
    if (!isRecord(status) || status["exited"] !== true) continue;
    const code = status["exitcode"];
    if (code === 0) return null;
    return isCount(code) ? `drill_check exits with ${code}` : "drill_check has crashed";
  }
  return "drill_check has not ended";
}
