/** The program that this process runs, and how it becomes another one. */
import { accessSync, constants, openSync, readSync } from "node:fs";
import { dirname, join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { leaksMallocVariables } from "../old-data/earlier-malloc.ts";
import { identifyRelease, ownPlatform } from "./identify.ts";
import { withMallocVariables } from "../../base/process/own-malloc.ts";
import type { CommandLine } from "../../host/own-command-line.ts";

/** Where the parts of a release can be read. */
export interface ProgramFiles {
  readonly node: string;
  readonly daemon: string;
  /** Compiled modules are looked for from here upwards. */
  readonly root: string;
}

export interface Program {
  readonly release: AetherRelease;
  /** Null while it runs from its sources. */
  readonly files: ProgramFiles | null;
}

let own: Program | undefined;

/** Call it at the start: its file stays open, so that it can be read after a package manager has replaced it. */
export function ownProgram(): Program {
  if (own !== undefined) return own;
  const file = import.meta.filename;
  const fd = openSync(file, "r");
  const files = { node: "/proc/self/exe", daemon: `/proc/self/fd/${fd}`, root: dirname(file) };
  own = {
    release: identifyRelease(piecesOf(fd), process.versions.node, ownPlatform),
    files: file.endsWith(".js") ? files : null,
  };
  return own;
}

/** Not as a whole: glibc would never give those megabytes back. Each piece overwrites the one before. */
function* piecesOf(fd: number): Generator<Uint8Array> {
  const piece = Buffer.allocUnsafe(1 << 16);
  for (let bytes = readSync(fd, piece); bytes > 0; bytes = readSync(fd, piece)) yield piece.subarray(0, bytes);
}

/** What starts the release in `folder`. */
export const commandLineOf = (folder: string, { nodeOptions }: AetherRelease, args: readonly string[]): CommandLine => [
  join(folder, "bin/node"),
  ...nodeOptions,
  join(folder, "aetherd.js"),
  ...args,
];

/**
 * Puts another program into this process, with the same environment and process id. Returns only where that fails, with the reason.
 * `releaseId` is left out for this same program.
 */
export function become(line: CommandLine, releaseId?: string): string {
  const isEarlier = releaseId !== undefined && leaksMallocVariables(releaseId);
  try {
    // Node aborts when the system call fails.
    accessSync(line[0], constants.X_OK);
    process.execve?.(line[0], line, isEarlier ? process.env : withMallocVariables(process.env));
    return "this system cannot replace a process";
  } catch (error) {
    return errorText(error);
  }
}
