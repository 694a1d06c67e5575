/** The programs of this computer that images and the lab need. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { toolEnvironment } from "@aether/node/internal/agent/workloads/runtime/tool";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

/** From a program's name, or a file's path, to its Debian package. */
export type Needs = Readonly<Record<string, string>>;

/** Names all that are missing at once. */
export function requirePrograms(needs: Needs, path = toolEnvironment()["PATH"] ?? ""): void {
  if (process.platform !== "linux" || process.arch !== "x64")
    throw new Failure(exit.failed, "images and the lab need Linux on x86-64", "run this on Debian or Ubuntu there");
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
  readonly hint?: string;
  /** Gets the newest line that the program has written to stderr. */
  readonly say?: (line: string) => void;
}

const runMsMax = 3_600_000;
const errorCharactersMax = 4_000;

/** Resolves with its output. A failure shows its last lines. */
export async function runProgram(
  [program = "", ...words]: readonly string[],
  { cwd, hint, say }: RunOptions = {},
): Promise<string> {
  const child = spawn(program, words, { cwd, env: toolEnvironment(), stdio: ["ignore", "pipe", "pipe"], timeout: runMsMax });
  let [output, errors] = ["", ""];
  const lastLines = (count: number): readonly string[] => errors.trim().split("\n").slice(-count).map(printable);
  child.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(-errorCharactersMax);
    say?.(lastLines(1).join(""));
  });
  const [code] = (await once(child, "close")) as [number | null];
  if (code === 0) return output;
  const message = [`${program} failed:`, ...lastLines(8)].join("\n  ");
  throw new Failure(exit.failed, message, hint ?? "remove the cause, and run the same command again");
}
