/** What a command may touch of the process that runs it: its streams, its environment, its terminal. */
import { AsyncLocalStorage } from "node:async_hooks";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { isatty } from "node:tty";
import { exit, Failure } from "./failure.ts";
import { actAsOwner } from "./owner.ts";
import { whileAsking } from "./questions.ts";
import { homePath } from "./text-file.ts";

export interface Shell {
  /** Called before a command runs; throws a Failure when none can. */
  readonly begin?: () => void;
  /** The command runs on many contexts, and its connection refuses every write. */
  readonly onlyReads?: true;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Data. */
  out(text: string): void;
  /** Resolves when everything written is out: a slow reader holds the writer back, and a process that ends first would cut it off. */
  drained(): Promise<void>;
  /** Messages and progress. */
  err(text: string): void;
  readonly outIsTerminal: boolean;
  readonly errIsTerminal: boolean;
  readonly inIsTerminal: boolean;
  readonly columns: number;
  /** The height of the terminal now, where it is known. */
  readonly rows?: () => number | undefined;
  readonly paint: Paint;
  /** For what goes to err. */
  readonly paintErr: Paint;
  /** Where contexts and clusters are kept, as an absolute path: AETHER_HOME, or ~/.aether. */
  readonly home: string;
  /** One line from the terminal. Ctrl-C and Ctrl-D end the command: nobody asks after something was changed. */
  ask(question: string): Promise<string>;
}

/** The shell of the command that runs, so that a wait deep inside it can speak. */
export const commandShell = new AsyncLocalStorage<Shell>();

export type Color = "green" | "red" | "yellow" | "dim" | "bold";
export type Paint = (color: Color, text: string) => string;

const codes: Record<Color, readonly [number, number]> = {
  green: [32, 39],
  red: [31, 39],
  yellow: [33, 39],
  dim: [2, 22],
  bold: [1, 22],
};

export const painter =
  (enabled: boolean): Paint =>
  (color, text) =>
    enabled ? `\u001B[${codes[color][0]}m${text}\u001B[${codes[color][1]}m` : text;

async function askOn(input: NodeJS.ReadableStream, output: NodeJS.WritableStream, question: string): Promise<string> {
  const { createInterface } = await import("node:readline/promises");
  const lines = createInterface({ input, output });
  const left = new Promise<never>((_, reject) => {
    const leave = (): void => reject(new Failure(exit.interrupted, "interrupted: nothing was changed", ""));
    lines.once("SIGINT", leave).once("close", leave);
  });
  try {
    return await Promise.race([lines.question(question), left]);
  } finally {
    left.catch(() => undefined);
    lines.close();
  }
}

/** The width of the output: the terminal's, or else the variable COLUMNS, or else 80. */
const columnsOf = (terminal: number | undefined, told: string | undefined): number =>
  terminal ?? (/^[1-9]\d{1,3}$/.test(told ?? "") ? Number(told) : 80);

/** The shell of this process. A reader that goes away (`| head`) ends it quietly. */
export function processShell(noColor: boolean): Shell {
  const { env, stdout, stderr } = process;
  const inIsTerminal = isatty(0);
  const outIsTerminal = isatty(1);
  const errIsTerminal = isatty(2);
  stdout.on("error", (error: NodeJS.ErrnoException) => {
    process.exit(error.code === "EPIPE" ? 0 : 1);
  });
  const home = homeOf(env);
  const wantsColor = !noColor && (env["NO_COLOR"] ?? "") === "" && env["TERM"] !== "dumb";
  return {
    begin: () => {
      const note = actAsOwner(home);
      if (note !== null) stderr.write(`note: ${note}\n`);
    },
    env,
    out: (text) => void stdout.write(text),
    drained: async () => {
      await Promise.all([stdout, stderr].map((stream) => new Promise<void>((done) => void stream.write("", () => done()))));
    },
    err: (text) => void stderr.write(text),
    outIsTerminal,
    errIsTerminal,
    inIsTerminal,
    columns: columnsOf(stdout.columns, env["COLUMNS"]),
    rows: () => (stdout.rows > 0 ? stdout.rows : undefined),
    paint: painter(wantsColor && outIsTerminal),
    paintErr: painter(wantsColor && errIsTerminal),
    home,
    ask: (question) => whileAsking(askOn(process.stdin, stderr, question)),
  };
}

/** Where contexts and clusters are kept. */
export const homeOf = (env: Shell["env"]): string =>
  resolve((env["AETHER_HOME"] ?? "") === "" ? join(homedir(), ".aether") : homePath(env["AETHER_HOME"] ?? ""));
