/** Before the tests that start real processes: the bundles are of these very sources. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { compileDaemon } from "../../packages/cli/src/testing/built-command.ts";

export const setup = (): void => {
  // The runner of suites builds once for all its jobs.
  if (process.env["AETHER_TESTS_BUILT"] === "yes") return;
  execFileSync(process.execPath, [join(import.meta.dirname, "../build/build.ts")], { stdio: ["ignore", "ignore", "inherit"] });
  for (const name of ["cli", "node"]) compileDaemon(join(import.meta.dirname, "../../packages", name, "dist/aetherd.js"));
};
