/** What the stops, starts and restarts of services and of single instances share. */
import type { Connection } from "../../base/context/connection.ts";
import { isOutage } from "../../base/context/https-api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";

export interface Ordering {
  readonly connection: Connection;
  readonly call: Invocation;
  readonly shell: Shell;
}

const patienceMs = 600_000;

export function printWarnings(shell: Shell, warnings: readonly string[]): void {
  for (const warning of warnings) shell.err(`warning: ${printable(warning)}\n`);
}

/** Polls through a change of leader. The timeout starts again with each new text of the progress. */
export function followOrder<A>(
  { call, shell }: Ordering,
  what: string,
  showCommand: string,
  probe: () => Promise<Probed<A>>,
): Promise<A> {
  const progress = follow(shell);
  const waiting = {
    what,
    withinMs: call.duration("timeout") ?? patienceMs,
    hint: `it goes on without you: ${showCommand}`,
    inform: (text: string) => progress.inform(text),
  };
  const seen = new Set<string>();
  return waitFor(waiting, async () => {
    try {
      const probed = await probe();
      if ("ready" in probed) return probed;
      const advanced = !seen.has(probed.waiting);
      seen.add(probed.waiting);
      return { ...probed, advanced };
    } catch (error) {
      if (isOutage(error)) return { waiting: error.message };
      throw error;
    }
  }).finally(() => progress.end());
}
