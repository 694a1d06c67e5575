/** Runs a command with the ids of the names that were typed, and gives the hints that it prints names that can be typed. */
import { findHintedNames } from "@aether/core/internal/workloads/names/words";
import { resolvedContextOf } from "../context/resolved-context.ts";
import { namedValues, type Invocation, type Run } from "../terminal/command.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";

/** The standard output of other commands may be users' own text, such as logs and secrets, and passes unchanged. */
const groupsWithHintsInOutput = new Set([
  "app",
  "deploy",
  "rollback",
  "scale",
  "run",
  "workload",
  "volume",
  "service",
  "ingress",
  "git",
  "node",
]);

export async function runWithNames(run: Run, call: Invocation, shell: Shell): Promise<number> {
  const output = new HintedOutput(call, shell);
  try {
    const hasNames = namedValues(call).length > 0;
    const resolved = hasNames ? await (await import("./arguments.ts")).resolveArguments(call, output.shell) : call;
    return await run(resolved, output.shell);
  } catch (error) {
    // A cluster that has not answered is not asked again.
    if (!(error instanceof Failure) || (error.code === exit.notReady && error.reason !== null)) throw error;
    const hint = await output.rewrite(error.hint);
    throw hint === error.hint ? error : new Failure(error.code, error.message, hint, error.reason);
  } finally {
    await output.flushed();
  }
}

/** A text with a hint waits for the cluster's answer, and later texts wait behind it. All other texts are written at once. */
class HintedOutput {
  readonly shell: Shell;
  #written: Promise<void> = Promise.resolve();
  #waitingCount = 0;

  constructor({ command, output }: Invocation, shell: Shell) {
    const isForPeople = output !== "json" && groupsWithHintsInOutput.has(command.path[0] ?? "") && !command.path.includes("logs");
    this.shell = {
      ...shell,
      out: (text) => this.#write(text, isForPeople, (ready) => shell.out(ready)),
      err: (text) => this.#write(text, true, (ready) => shell.err(ready)),
      drained: () => this.flushed().then(() => shell.drained()),
      ask: (question) => this.flushed().then(() => shell.ask(question)),
    };
  }

  flushed(): Promise<void> {
    return this.#written;
  }

  async rewrite(text: string): Promise<string> {
    // A command that has asked no cluster prints no ids of one.
    const context = resolvedContextOf(this.shell);
    if (context === undefined || !hasHint(text)) return text;
    return (await import("./hints.ts")).withTypableNames(text, context);
  }

  #write(text: string, mayHaveHint: boolean, write: (text: string) => void): void {
    const isRewritten = mayHaveHint && resolvedContextOf(this.shell) !== undefined && hasHint(text);
    if (!isRewritten && this.#waitingCount === 0) return write(text);
    this.#waitingCount++;
    const ready = isRewritten ? this.rewrite(text) : Promise.resolve(text);
    this.#written = Promise.all([ready, this.#written]).then(([rewritten]) => {
      this.#waitingCount--;
      write(rewritten);
    });
  }
}

const hasHint = (text: string): boolean => /aether |--confirm-volume /.test(text) && findHintedNames(text).length > 0;
