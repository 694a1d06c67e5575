/**
 * The timer that takes a host back when nobody confirms its trial: a shell that sleeps, apart from the agent. The confirmation and the
 * firing both make the same symbolic link, `decided`, which only one of them can.
 */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readlink, symlink } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { errnoOf, ifMissing } from "@aether/system/internal/durable-file";
import { DetachedCommands } from "./detached.ts";
import type { TrialTimer } from "./ports.ts";

const script = embed(import.meta.url, "./rollback-timer.sh");

/** `folder` is of this boot. */
export function openTimer(folder: string, commands: DetachedCommands): TrialTimer {
  const timers = new DetachedCommands(folder);
  const nameOf = (key: string): string => hash("sha256", key).slice(0, 16);
  const linkOf = (key: string): string => join(folder, `${nameOf(key)}.decided`);
  const decision = (key: string): Promise<string | null> => readlink(linkOf(key)).catch(ifMissing(null));
  return {
    async arm(key, { words, environment = {} }, ms) {
      if ((await decision(key)) !== null) return;
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const settings = [(ms / 1_000).toFixed(2), linkOf(key), commands.folder];
      await timers.start(nameOf(key), {
        words: ["/bin/sh", "-c", script, "aether-trial-timer", ...settings, ...words],
        environment,
      });
    },
    async disarm(key) {
      if (!existsSync(join(folder, nameOf(key)))) return true;
      await symlink("disarmed", linkOf(key)).catch((error: unknown) => {
        if (errnoOf(error) !== "EEXIST") throw error;
      });
      if ((await decision(key)) === "fired") return false;
      await timers.kill(nameOf(key));
      return true;
    },
    firing: async (key, signal) => ((await decision(key)) === "fired" ? (await timers.wait(nameOf(key), signal)).output : null),
    endCommands: () => commands.killAll(),
  };
}
