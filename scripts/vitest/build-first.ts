/** Before the tests that start real processes: the bundles are of these very sources. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { compileCache } from "../../packages/cli/src/testing/built-command.ts";
import { daemonNodeOptions } from "../../packages/node/src/base/process/node-options.ts";

export const setup = (): void => {
  // The runner of suites builds once for all its jobs.
  if (process.env["AETHER_TESTS_BUILT"] === "yes") return;
  execFileSync(process.execPath, [join(import.meta.dirname, "../build/build.ts")], { stdio: ["ignore", "ignore", "inherit"] });
  // Node writes its compile cache when a process ends in order, and most daemons of tests are killed.
  for (const name of ["cli", "node"]) {
    const daemon = join(import.meta.dirname, "../../packages", name, "dist/aetherd.js");
    execFileSync(process.execPath, [...daemonNodeOptions, daemon, "--release"], { env: { NODE_COMPILE_CACHE: compileCache } });
  }
};
