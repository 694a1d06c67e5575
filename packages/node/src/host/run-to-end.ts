import { execFile, type ExecFileException, type ExecFileOptions } from "node:child_process";
import type { Writable } from "node:stream";

export interface Ended {
  /** Null: it ended with 0. */
  readonly error: ExecFileException | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a short program without a shell. Its failure is a value, because each caller words it for its own user. The timeout is required, so
 * that no program hangs its caller for ever.
 */
export const runToEnd = (
  program: string,
  words: readonly string[],
  options: ExecFileOptions & { readonly timeout: number },
  feed?: (stdin: Writable) => void,
): Promise<Ended> =>
  new Promise((resolve) => {
    const settings = { ...options, encoding: "utf8" } as const;
    const { stdin } = execFile(program, words, settings, (error, stdout, stderr) => resolve({ error, stdout, stderr }));
    if (stdin !== null) feed?.(stdin);
  });
