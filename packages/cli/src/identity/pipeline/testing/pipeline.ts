/** A job of GitHub Actions that has logged in to a test's cluster, as the guide has it. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { startCiSystem } from "@aether/node/internal/identity/login/testing/ci-system";
import { exit } from "../../../base/terminal/failure.ts";
import { expectExit } from "../../../testing/expect-exit.ts";
import type { Operator } from "../../../testing/operator.ts";

/** Sets the trust rule `ci` with these flags, such as `--app shop`. The job's name begins with `ci.9f3c2a1.run-4711+`. */
export async function logInPipeline(operator: Operator, ...rights: readonly string[]) {
  const system = await startCiSystem();
  try {
    const rule = `operator trust set ci --issuer ${system.issuer} --claim repository_id=74 --claim ref=refs/heads/main`;
    const { command } = await operator.json<{ command: string }>(...rule.split(" "), ...rights);
    const env = { ...system.jobEnvironment(), AETHER_HOME: mkdtempSync(join(operator.folder, "job-")) };
    const run = (...words: readonly string[]) => operator.begin(words, env).ended;
    const login = await run(...command.split(" ").slice(1), "-o", "json");
    expectExit(login, exit.done);
    return { name: (JSON.parse(login.stdout) as { readonly name: string }).name, env, run };
  } finally {
    system.close();
  }
}
