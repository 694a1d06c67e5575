/** The programs of this computer that images, role bundles and the lab need. */
import { existsSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { toolEnvironment } from "@aether/node/internal/agent/workloads/runtime/tool";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { exit, Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";

/** From a program's name, or a file's path, to its Debian package. */
export type Needs = Readonly<Record<string, string>>;

/** Names all that are missing at once. */
export function requirePrograms(needs: Needs, path = toolEnvironment()["PATH"] ?? ""): void {
  if (process.platform !== "linux" || process.arch !== "x64")
    throw new Failure(exit.failed, "this command needs Linux on x86-64", "run this on Debian or Ubuntu there");
  const placesOf = (name: string) => (isAbsolute(name) ? [name] : path.split(":").map((folder) => join(folder, name)));
  const missing = Object.entries(needs).filter(([name]) => !placesOf(name).some((place) => existsSync(place)));
  if (missing.length === 0) return;
  const packages = [...new Set(missing.map(([, from]) => from))].join(" ");
  throw new Failure(
    exit.failed,
    `this computer lacks ${missing.map(([name]) => name).join(", ")}`,
    `on Debian or Ubuntu: sudo apt-get install --no-install-recommends ${packages}`,
  );
}

interface RunOptions {
  readonly cwd?: string;
  /** Default: this process's, in the C locale. */
  readonly env?: NodeJS.ProcessEnv;
  /** Completes "cannot …". Without it a failure names the program. */
  readonly what?: string;
  readonly hint?: string;
  /** Gets the newest line that the program has written to stderr. */
  readonly inform?: (line: string) => void;
}

const runMsMax = 3_600_000;
const errorCharactersMax = 4_000;

/** Resolves with its output. A failure shows its last lines. */
export async function runProgram(
  [program = "", ...words]: readonly string[],
  { cwd, env = toolEnvironment(), what, hint, inform }: RunOptions = {},
): Promise<string> {
  let errors = "";
  const lastLines = (count: number): readonly string[] => errors.trim().split("\n").slice(-count).map(printable);
  const onStderr = (text: string): void => {
    errors = (errors + text).slice(-errorCharactersMax);
    inform?.(lastLines(1).join(""));
  };
  const options = { cwd, env, timeout: runMsMax, maxBuffer: Infinity, onStderr };
  const { error, stdout } = await runToEnd(program, words, options, (stdin) => stdin.destroy());
  if (error === null) return stdout;
  if (error.code === "ENOENT" && what !== undefined)
    throw new Failure(exit.failed, `cannot ${what}: ${program} is not installed`, `install ${program} on this computer`);
  // A code such as ENOENT: it did not start, and has printed nothing.
  if (typeof error.code === "string") throw error;
  const message = [what === undefined ? `${program} failed:` : `cannot ${what}:`, ...lastLines(8)].join("\n  ");
  throw new Failure(exit.failed, message, hint ?? "remove the cause, and run the same command again");
}
