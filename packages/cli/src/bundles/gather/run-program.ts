/** Runs git, pip or helm for a gatherer. */
import { runToEnd } from "@aether/node/internal/host/run-to-end";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export interface Purpose {
  /** Completes "cannot …". */
  readonly what: string;
  readonly hint: string;
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
}

/** Resolves with its output. Rejects with a Failure that has the end of what it said. */
export async function runProgram(program: string, words: readonly string[], { what, hint, env, cwd }: Purpose): Promise<string> {
  const options = { env, cwd, timeout: 30 * 60_000, maxBuffer: 256 << 20 };
  const { error, stdout, stderr } = await runToEnd(program, words, options, (stdin) => stdin.end());
  if (error === null) return stdout;
  if (error.code === "ENOENT")
    throw new Failure(exit.failed, `cannot ${what}: ${program} is not installed`, `install ${program} on this computer`);
  const output = stderr
    .trim()
    .split(/\s*\n\s*/)
    .slice(-4)
    .join("; ")
    .slice(-600);
  throw new Failure(exit.failed, `cannot ${what}: ${printable(output || `${program} failed`)}`, hint);
}
