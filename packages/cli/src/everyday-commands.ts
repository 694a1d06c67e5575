/**
 * The third of all commands that people and scripts run most. Every start loads these, and the others only when the command line needs
 * them: loading and building the whole table takes a tenth of a short command's time.
 */
import { Failure } from "./base/terminal/failure.ts";
import { parseCommandLine, type Parsed } from "./base/terminal/parse.ts";
import { delivery } from "./delivery/commands.ts";
import { storage } from "./storage/commands.ts";
import { workloads } from "./workloads/commands.ts";

const domains = [workloads, storage, delivery];
export const everydayCommands = domains.flatMap(({ commands }) => commands);
export const everydayGroups = domains.flatMap(({ groups }) => groups);

/** No other domain has a command or a group that begins with one of these words. The test beside this file checks that. */
export const everydayWords = ["run", "workload", "logs", "exec", "secret", "volume", "deploy", "app", "service", "ingress"];

/** Undefined unless the line runs an everyday command. Help and the hints of a mistyped line need the whole table. */
export function parseEverydayLine(words: readonly string[]): Parsed | undefined {
  if (!everydayWords.includes(words[0] ?? "")) return undefined;
  try {
    const parsed = parseCommandLine(words, everydayCommands, everydayGroups);
    return parsed.kind === "run" ? parsed : undefined;
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}
