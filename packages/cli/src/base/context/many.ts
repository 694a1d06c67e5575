/** `--context 'shop-*'`: runs one reading command against each context that matches, and prints all outcomes by name. */
import { setTimeout as sleep } from "node:timers/promises";
import { matchesList } from "@aether/core/internal/identity/signature/trust";
import { parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { sideBySide } from "../provider/concurrency.ts";
import type { Invocation, Run } from "../terminal/command.ts";
import { exit, Failure, usage } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { readContexts } from "./contexts.ts";

interface Outcome {
  readonly context: string;
  readonly exitCode: number;
  readonly out: string;
  readonly err: string;
  readonly error: { readonly message: string; readonly hint: string } | null;
}

const atOnce = 32;
/** Above a request's own 10 s, which has the better message. */
const withinMs = 30_000;
const outputCharsMax = 8 * 1024 * 1024;

/** Only these are taken, so a new command is refused until it is known to read. The connection refuses a write as well. */
const readingVerbs = new Set(["list", "show", "status", "history", "health", "levels", "inventory", "version", "why", "alerts"]);
/** They ask no cluster. */
const localCommands = /^(?:context|lab|agent status)\b/;
const endless = ["watch", "follow", "wait"];

export async function runOnMany(pattern: string, call: Invocation, shell: Shell, run: Run): Promise<number> {
  refuseUnlessReading(call);
  const all = (await readContexts(shell.home)).contexts.map(({ name }) => name);
  const names = all.filter((name) => matchesList(name, pattern)).toSorted();
  if (names.length === 0)
    throw new Failure(exit.notFound, `no context matches ${JSON.stringify(pattern)}`, "see: aether context list");
  let done = 0;
  const runAndCount = async (name: string): Promise<Outcome> => {
    const outcome = await runOn(name, run, call, shell);
    if (shell.errIsTerminal) shell.err(`\r\u001B[2K${++done < names.length ? `${done} of ${names.length} contexts` : ""}`);
    return outcome;
  };
  const outcomes = await sideBySide(names, runAndCount, atOnce);
  if (call.output === "json") shell.out(`${JSON.stringify({ contexts: outcomes.map(toJson) })}\n`);
  else shell.out(outcomes.map((outcome) => toText(outcome, shell)).join("\n"));
  const failed = outcomes.filter(({ exitCode }) => exitCode !== exit.done).map(({ context }) => context);
  if (failed.length === 0) return exit.done;
  const some = `${failed.slice(0, 5).join(", ")}${failed.length > 5 ? ", …" : ""}`;
  const hint = `to ask one alone: aether --context ${failed[0]} ${call.command.path.join(" ")}`;
  throw new Failure(exit.failed, `${failed.length} of ${names.length} contexts did not end with 0: ${some}`, hint);
}

function refuseUnlessReading(call: Invocation): void {
  const { path, flags } = call.command;
  const hint = "name one context; a pattern takes commands such as list, show, status and health";
  if (!readingVerbs.has(path.at(-1) ?? "") || localCommands.test(path.join(" ")))
    throw usage(`aether ${path.join(" ")} does not run on many contexts`, hint);
  const given = flags.find(({ name, kind }) => endless.includes(name) && kind === "switch" && call.switched(name));
  if (given !== undefined) throw usage(`--${given.name} does not go with many contexts`, "name one context");
  if (call.text("endpoint") !== undefined) throw usage("--endpoint does not go with many contexts", "name one context");
}

/** Never rejects. */
async function runOn(context: string, run: Run, call: Invocation, shell: Shell): Promise<Outcome> {
  const written = { out: "", err: "" };
  const collect = (stream: "out" | "err") => (text: string) => {
    if (written[stream].length + text.length > outputCharsMax)
      throw new Failure(exit.failed, "its output is too long to be collected", "name this context alone");
    written[stream] += text;
  };
  const quiet = { outIsTerminal: false, errIsTerminal: false, inIsTerminal: false, drained: () => Promise.resolve() };
  const own: Shell = { ...shell, ...quiet, out: collect("out"), err: collect("err"), onlyReads: true };
  const ended = new AbortController();
  const late = async (): Promise<never> => {
    await sleep(withinMs, undefined, { signal: ended.signal });
    throw new Failure(exit.notReady, `no answer within ${withinMs / 1_000} s`, "");
  };
  try {
    const text = (flag: string) => (flag === "context" ? context : call.text(flag));
    const exitCode = await Promise.race([run({ ...call, text }, own), late()]);
    return { context, exitCode, ...written, error: null };
  } catch (error) {
    const { code, hint } = error instanceof Failure ? error : { code: exit.failed, hint: "" };
    return { context, exitCode: code, ...written, error: { message: errorText(error), hint } };
  } finally {
    ended.abort();
  }
}

/** A command that prints one JSON value a line gets them as an array. */
function toJson({ context, exitCode, out, error }: Outcome): object {
  const lines = () => out.trim().split("\n").map(parseJson);
  return { context, exitCode, output: out.trim() === "" ? null : (parseJson(out) ?? lines()), error };
}

const toText = ({ context, out, err, error }: Outcome, { paint }: Shell): string =>
  `${paint("bold", `== ${context}`)}\n${out}${err}${error === null ? "" : `${paint("red", "error:")} ${error.message}\n`}`;
