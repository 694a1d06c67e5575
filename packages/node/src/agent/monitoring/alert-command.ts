/**
 * Runs a receiver's program. The cluster names only a file in the folder `alert-commands`, which whoever owns the host has put there.
 * No shell is involved and it gets no arguments, so a message is never code.
 */
import { spawn } from "node:child_process";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { NotificationJson } from "@aether/core/internal/monitoring/receiver/text";

export const alertCommandTopic = "alert-command";
export const commandMs = 20_000;

interface Order {
  readonly program: string;
  readonly message: NotificationJson;
}

const keysKept = 64;
/** The runs that are under way or have succeeded, by their message's key. */
const runs = new Map<string, Promise<void>>();

/** A message that has been run here is not run again. Rejects with a sentence for people. */
export function runAlertCommand(home: string, order: Order, signal?: AbortSignal): Promise<void> {
  const { key } = order.message;
  const run = runs.getOrInsertComputed(key, () => runOnce(join(home, "alert-commands"), order, signal));
  run.catch(() => runs.get(key) === run && runs.delete(key));
  for (const old of [...runs.keys()].slice(0, -keysKept)) runs.delete(old);
  return run;
}

async function runOnce(folder: string, { program, message }: Order, signal: AbortSignal | undefined): Promise<void> {
  if (!/^[A-Za-z0-9][\w.-]*$/.test(program)) throw new Error("the program's name has a path");
  const file = join(folder, program);
  const [found, holder] = await Promise.all([file, folder].map((path) => stat(path).catch(() => null)));
  if (!found?.isFile() || !holder) throw new Error(`there is no program ${file}`);
  if (((found.mode | holder.mode) & 0o002) !== 0)
    throw new Error(`everybody may change ${file}; run: chmod o-w ${file} ${folder}`);
  const env = {
    PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    AETHER_ALERT_KEY: message.key,
    AETHER_ALERT_STATUS: message.status,
    AETHER_ALERT_SEVERITY: message.severity ?? "",
    AETHER_ALERT_TITLE: message.title,
    AETHER_ALERT_TEXT: message.text,
  };
  const child = spawn(file, [], { cwd: folder, env, stdio: ["pipe", "ignore", "ignore"], detached: true });
  const limit = AbortSignal.any([AbortSignal.timeout(commandMs), ...(signal === undefined ? [] : [signal])]);
  const kill = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // It has just ended.
    }
  };
  limit.addEventListener("abort", kill);
  child.stdin.on("error", () => undefined).end(`${JSON.stringify(message)}\n`);
  const fault = await new Promise<string | null>((resolve) => {
    child.on("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(`cannot be started (${code}); check chmod +x, and its first line`),
    );
    child.on("exit", (code, killer) => resolve(code === 0 ? null : `ends with ${code === null ? killer : `exit code ${code}`}`));
  });
  limit.removeEventListener("abort", kill);
  if (fault !== null) throw new Error(`${file} ${limit.aborted ? `does not end within ${commandMs / 1_000} s` : fault}`);
}
