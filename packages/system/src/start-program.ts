/** Runs a program, such as ssh, whose caller reads its output and writes to it while it runs. For any other, use `runToEnd`. */
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Ended {
  /** Null when it was killed or could not be started. */
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
  /** The system's code, if it could not be started. */
  readonly startFault?: string | undefined;
}

export interface Program {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<Ended>;
  /** Resolves with its output as soon as that matches, or with null when it has ended first. */
  prints(pattern: RegExp): Promise<string | null>;
  /** Kills it if `work` is not done in time. */
  within<A>(ms: number, work: Promise<A>): Promise<A>;
}

const outputCharsMax = 256 * 1024;

/** Without `mayAsk` the program runs in a new session, so that neither it nor a jump host's ssh can prompt on the terminal. */
export function startProgram(command: string, args: readonly string[], env: Environment, mayAsk = false): Program {
  const child = spawn(command, args, { env, detached: !mayAsk });
  const text = { out: "", err: "" };
  child.stdout.setEncoding("utf8").on("data", (part: string) => (text.out = (text.out + part).slice(-outputCharsMax)));
  child.stderr.setEncoding("utf8").on("data", (part: string) => (text.err = (text.err + part).slice(-outputCharsMax)));
  // A program that exits before it has read its input causes EPIPE here. Its exit code and stderr give the real reason.
  child.stdin.on("error", () => undefined);
  let startFault: string | undefined;
  child.once("error", (error: NodeJS.ErrnoException) => {
    text.err += error.message;
    startFault = error.code;
  });
  const ended = new Promise<Ended>((resolve) => {
    child.once("close", (code) =>
      resolve({ code: child.pid === undefined ? null : code, ...text, ...(startFault && { startFault }) }),
    );
  });
  return {
    child,
    ended,
    prints: (pattern) =>
      new Promise((resolve) => {
        child.stdout.on("data", () => pattern.test(text.out) && resolve(text.out));
        void ended.then(() => resolve(null));
      }),
    within: (ms, work) => {
      const timer = setTimeout(() => {
        text.err += `\nno answer within ${ms / 1000} s`;
        child.kill("SIGKILL");
        // Its own children may keep the pipes open.
        for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.destroy();
      }, ms);
      return work.finally(() => clearTimeout(timer));
    },
  };
}

/** What another machine wrote, without the control characters that a terminal would obey. */
export const plainLines = (text: string): readonly string[] =>
  text
    .split("\n")
    .map((line) =>
      line
        .replaceAll(/\p{Cc}/gu, " ")
        .trim()
        .slice(0, 500),
    )
    .filter((line) => line !== "");

/** Why it failed, in one line. */
export const lastWords = ({ err, code }: Ended): string => plainLines(err).slice(-2).join("; ") || `exit code ${code}`;
