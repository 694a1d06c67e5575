/** Runs a program of the host to its end: podman, ip, lvm, zfs. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { runToEnd } from "@aether/system/internal/run-to-end";

/** The message ends with the program's last words. */
export class ToolError extends Error {
  /** Null: it did not start, or was killed. */
  readonly exitCode: number | null;
  constructor(message: string, exitCode: number | null) {
    super(message);
    this.exitCode = exitCode;
  }
}

export class NotInstalled extends ToolError {}
export class ToolTimedOut extends ToolError {}

export interface ToolOptions {
  readonly cwd?: string;
  readonly signal?: AbortSignal;
  readonly timeout?: number;
  /** Default: SIGKILL. */
  readonly killSignal?: NodeJS.Signals;
  /** The most bytes of output. Default: 1 MiB. */
  readonly maxBuffer?: number;
  /** For its standard input. */
  readonly input?: string | Buffer;
}

/** The agent's environment without Aether's settings, with messages in English and with the sbin folders in PATH. */
export const toolEnvironment = (): Record<string, string> => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(?:AETHER_|NOTIFY_SOCKET$)/.test(name))),
  PATH: `${process.env["PATH"] ?? "/usr/bin:/bin"}:/usr/sbin:/sbin`,
  LC_ALL: "C",
});

export const isInstalled = (program: string): boolean =>
  (toolEnvironment()["PATH"] ?? "").split(":").some((folder) => existsSync(join(folder, program)));

/** Resolves with its output, trimmed. */
export async function runTool(program: string, words: readonly string[], options: ToolOptions = {}): Promise<string> {
  const { input, ...given } = options;
  const settings = { env: toolEnvironment(), timeout: 300_000, killSignal: "SIGKILL", ...given } as const;
  // A program that ends without reading its input closes the pipe. Its exit code tells why.
  const feed = (stdin: Writable) => (input === undefined ? stdin.destroy() : stdin.on("error", () => undefined).end(input));
  const { error, stdout, stderr } = await runToEnd(program, words, settings, feed);
  if (error === null) return stdout.trim();
  if (error.code === "ENOENT") throw new NotInstalled(`${program} is not installed`, null);
  const exitCode = typeof error.code === "number" ? error.code : null;
  if (error.killed) throw new ToolTimedOut(`${program} failed: it took too long`, exitCode);
  const why = lastWords(stderr) || `it ended with ${error.code ?? error.signal}`;
  throw new ToolError(`${program} failed: ${why}`, exitCode);
}

export const nft = (...words: readonly string[]) => runTool("nft", words, { timeout: 20_000 });

/** The last line that begins with "Error:", else the end of the text. */
export const lastWords = (text: string): string =>
  ([...text.matchAll(/^Error: (.*)/gm)].at(-1)?.[1] ?? text).trim().replaceAll(/\s+/g, " ").slice(-320);

/** For `catch`: a ToolError becomes null if the state, read after the failure, is as wanted. Any other error is thrown again. */
export const tolerateIf =
  (isAsWanted: () => boolean | Promise<boolean>) =>
  async (error: unknown): Promise<null> => {
    if (error instanceof ToolError && (await isAsWanted())) return null;
    throw error;
  };

/** For `catch`: null if the program is not installed. */
export function ifNotInstalled(error: unknown): null {
  if (error instanceof NotInstalled) return null;
  throw error;
}

/** For a program that answers a question by its exit code. Rejects if it gave no answer, as after a timeout. */
export const exitsWithZero = (attempt: Promise<unknown>): Promise<boolean> =>
  attempt.then(
    () => true,
    (error: unknown) => {
      if (error instanceof ToolError && error.exitCode !== null) return false;
      throw error;
    },
  );

/** For probes: why the attempt failed, or null. */
export const failureMessage = (attempt: Promise<unknown>): Promise<string | null> =>
  attempt.then(
    () => null,
    (error: unknown) => errorText(error),
  );
