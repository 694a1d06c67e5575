import {
  execFile,
  spawnSync,
  type ExecFileException,
  type ExecFileOptions,
  type SpawnSyncOptions,
  type SpawnSyncReturns,
} from "node:child_process";
import type { Writable } from "node:stream";

export interface Ended {
  /** Null: it ended with 0. */
  readonly error: ExecFileException | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface Options extends ExecFileOptions {
  readonly timeout: number;
  /** Gets its standard error as it comes, for a display of progress. */
  readonly onStderr?: (text: string) => void;
}

/**
 * Runs a short program without a shell. Its failure is a value, because each caller words it for its own user. The timeout is required, so
 * that no program hangs its caller for ever.
 */
export const runToEnd = (
  program: string,
  words: readonly string[],
  { onStderr, ...options }: Options,
  feed?: (stdin: Writable) => void,
): Promise<Ended> =>
  new Promise((resolve) => {
    const settings = { ...options, encoding: "utf8" } as const;
    const child = execFile(program, words, settings, (error, stdout, stderr) => resolve({ error, stdout, stderr }));
    if (onStderr !== undefined) child.stderr?.on("data", onStderr);
    if (child.stdin !== null) feed?.(child.stdin);
  });

/** The same for a caller that cannot await. Its whole process stands still meanwhile. */
export const runToEndSync = (
  program: string,
  words: readonly string[],
  options: SpawnSyncOptions & { readonly timeout: number },
): SpawnSyncReturns<string> => spawnSync(program, words, { ...options, encoding: "utf8" });
