import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { daemonNodeOptions } from "@aether/node/internal/base/process/node-options";

/** The command as it is shipped, for process tests; it starts the daemon that is shipped. Built before them. */
export const builtCommand = join(import.meta.dirname, "../../dist/aether.js");

/** Compiled code, kept between runs: a command starts sooner. */
export const compileCache = join(import.meta.dirname, "../../../../node_modules/.cache/aether");

/** Node writes its compile cache when a process ends in order, and most daemons of tests are killed. */
export function compileDaemon(daemon: string): void {
  execFileSync(process.execPath, [...daemonNodeOptions, daemon, "--release"], { env: { NODE_COMPILE_CACHE: compileCache } });
}
