/** Runs seeds on a copy of the sources, in a process of its own, until one of them shows that something is wrong. */
import { fork } from "node:child_process";
import { dirname, join } from "node:path";
import type { Mutant } from "./patch.ts";

/** The messages of the child process that runs the seeds. */
export type FromRuns =
  | { readonly kind: "loaded" }
  | { readonly kind: "simulated"; readonly seed: number; readonly violation: Violated | null };

interface Violated {
  readonly rule: string;
  readonly message: string;
}

export type Outcome =
  /** A checker, or an assertion of the product, noticed at this seed. */
  | { readonly how: "caught"; readonly seed: number; readonly rule: string; readonly message: string }
  | { readonly how: "sound"; readonly seeds: number }
  /** A run did not come to its end in real time, and none of the simulator's own limits said so. */
  | { readonly how: "hung"; readonly seed: number }
  /** The patched code does not load, or fails with a programming error. That proves nothing about the simulator. */
  | { readonly how: "broken"; readonly message: string };

/** The limit for one run. It is many times what the slowest take on a busy machine: those that wait for convergence in vain. */
const runSecondsMax = 1_200;
/** How much of the child's stderr is kept. */
const stderrCharsMax = 8_192;

/** Errors that show a badly written patch, not a fault that the simulator has caught. */
const programmingError = /\b(SyntaxError|ReferenceError|TypeError|ERR_[A-Z_]+)\b/;

/** The seeds 1 to `last`. */
export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

/** Runs the seeds in their order, up to the first that is not sound, with the program given. Never rejects. */
export function runSeeds(
  program: string,
  seeds: readonly number[],
  mixed = false,
  profile?: Mutant["profile"],
): Promise<Outcome> {
  return new Promise((resolve) => {
    const env = { ...process.env, NODE_COMPILE_CACHE: join(dirname(program), "compiled") };
    const asked = { ...(profile && { [profile]: true }), everything: profile === "short" };
    const child = fork(program, [JSON.stringify({ seeds, mixed, agents: false, ...asked })], {
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      execArgv: [],
      env,
    });
    let loaded = false;
    let simulated = 0;
    let stderr = "";
    const seed = (): number => seeds[simulated] ?? 0;
    let outcome: Outcome | null = null;
    let seconds = 0;
    const hung = (): void => {
      outcome ??= { how: "hung", seed: seed() };
      child.kill("SIGKILL");
    };
    // Counted by a timer, not read from a clock, so that time in which both processes are stopped does not count.
    const limit = setInterval(() => (seconds += 1) > runSecondsMax && hung(), 1_000);
    child.stderr?.on("data", (data: Buffer) => (stderr = `${stderr}${data.toString()}`.slice(0, stderrCharsMax)));
    child.on("message", (message: FromRuns) => {
      seconds = 0;
      if (message.kind === "loaded") loaded = true;
      else if (message.violation === null) simulated += 1;
      else outcome ??= classifyViolation(message.seed, message.violation);
    });
    child.on("close", (code) => {
      clearInterval(limit);
      if (code === 0 && loaded) outcome ??= { how: "sound", seeds: simulated };
      if (!loaded) outcome ??= { how: "broken", message: stderr };
      resolve(outcome ?? classifyViolation(seed(), { rule: "the process ended", message: stderr }));
    });
  });
}

function classifyViolation(seed: number, { rule, message }: Violated): Outcome {
  if (programmingError.test(message)) return { how: "broken", message: `seed ${seed}: ${message}` };
  return { how: "caught", seed, rule: identifyRule(rule, message), message: message.split("\n", 1)[0] ?? "" };
}

/** Names what caught the mutant. When a member or the process has crashed, its message names the checker's rule or the assertion. */
function identifyRule(rule: string, message: string): string {
  const [, passed] = /\bViolation: ([^:\n]+):/.exec(message) ?? [];
  if (passed !== undefined) return passed;
  if (rule !== "no member ends itself" && rule !== "the process ended" && rule !== "the simulator itself") return rule;
  const errorLine = /\b(?:Broken|Error|Damaged|StateLost|LogFailed|SnapshotDamaged): ([^\n]{1,90})/.exec(message)?.[1] ?? message;
  return `assertion: ${errorLine.replaceAll(/\d+/g, "#").split("\n", 1)[0]}`;
}
