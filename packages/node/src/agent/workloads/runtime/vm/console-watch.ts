/** Stands between Firecracker's serial console and the log, and ends a machine that would otherwise run for ever without work. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { WatchSettings } from "./console-watch.program.ts";
import { exitLine, haltLine } from "./exit.ts";

const consoleWatchSource = embed(import.meta.url, "./console-watch.sh");

export const seedLine = "aether: the guest has read its seed";
export const guestNeeds = "its image needs cloud-init and socat, and its kernel CONFIG_ISO9660_FS and virtio-vsock";

export interface ConsoleLimits {
  /** How long the guest may take to print {@link seedLine}, which shows that it has read its cloud-init seed. Null: no limit. */
  readonly seedMs: number | null;
  /** How long the console must be silent after the kernel's halt message. A program that only quotes that message goes on writing. */
  readonly quietMs: number;
}

const script = embed(import.meta.url, "./console-watch.program.ts");

/** Runs `engine`, and ends with its exit code once all output is in the log: with 0 if the watch has ended it. */
export function withConsoleWatch(engine: readonly string[], limits: ConsoleLimits): readonly string[] {
  const unseeded = `\naether: the guest has not read its seed, so the command cannot begin: ${guestNeeds}\n${exitLine}125\n`;
  const settings = JSON.stringify({ ...limits, seedLine, haltLine: haltLine.source, unseeded } satisfies WatchSettings);
  const run = fillScript(consoleWatchSource, { node: process.execPath, program: script, settings });
  return ["sh", "-c", run, "sh", ...engine];
}
