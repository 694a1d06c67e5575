/** The programs of a NixOS host. They come from the running system, and never from the agent's PATH. */
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { runToEnd } from "@aether/system/internal/run-to-end";
import type { Command, DriverHost } from "../driver.ts";

const shortMs = 120_000;
const causeLengthMax = 600;

export const programOf = ({ root }: DriverHost, name: string): string => join(root, "run/current-system/sw/bin", name);

/** Nix keeps its cache of flakes and its access tokens below the home folder. */
export const commandOf = ({ root }: DriverHost, ...words: Command["words"]): Command => ({
  words,
  environment: { HOME: join(root, "root") },
});

/** Returns what it printed. `what` ends the sentence "cannot …". */
export async function runShort(host: DriverHost, what: string, program: string, ...words: string[]): Promise<string> {
  const env = { PATH: programOf(host, ""), LC_ALL: "C.UTF-8", ...commandOf(host, program).environment };
  const { error, stdout, stderr } = await runToEnd(program, words, { env, timeout: shortMs });
  if (error !== null) throw new Error(`cannot ${what}: ${causeIn(stderr) || error.message}`);
  return stdout.trim();
}

/** Nix ends with its error, after a trace that may have hundreds of lines. */
export function causeIn(output: string): string {
  const lines = stripVTControlCharacters(output).trim().split("\n");
  const errors = lines.filter((line) => /^\s*error: \S|^warning: ignoring substitute|is untrusted/.test(line));
  return (errors.length > 0 ? errors : lines)
    .slice(-3)
    .map((line) => line.trim())
    .join(" ")
    .slice(-causeLengthMax);
}
