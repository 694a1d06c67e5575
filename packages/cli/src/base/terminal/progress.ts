/**
 * Progress goes to stderr. On a terminal a list of steps is drawn again and again in place; elsewhere each step is one plain
 * line, begun when the step begins and ended when it ends, so that a log shows where a killed run stood.
 */
import { stripVTControlCharacters } from "node:util";
import { commandShell, type Paint, type Shell } from "./shell.ts";
import { humanDuration } from "./table.ts";

export interface StepProgress {
  /** Begins step `at` (from 0). The caller ends the step before it first, with `done` or `failed`. */
  begin(at: number): void;
  /** What the running step is at. A log gets it only if the step lasts. */
  readonly inform: (detail: string) => void;
  done(detail: string): void;
  failed(detail: string): void;
}

interface Drawn {
  readonly name: string;
  state: "waiting" | "running" | "done" | "failed";
  detail: string;
  startedMs: number;
  tookMs: number;
}

type Out = Pick<Shell, "err" | "errIsTerminal" | "columns" | "paintErr"> & { readonly now: () => number };

/** A longer wait says what it waits for. */
const silentMsMax = 2_000;

/** How often this process has shown progress. */
let reports = 0;
/** Set while a step runs. A line of its own would spoil the list of steps. */
let informStep: ((detail: string) => void) | undefined;

/** Steps by name, in order. */
export function stepProgress(names: readonly string[], out: Out): StepProgress {
  const steps: Drawn[] = names.map((name) => ({ name, state: "waiting", detail: "", startedMs: 0, tookMs: 0 }));
  const view = out.errIsTerminal ? listView(steps, out) : lineView(steps, out);
  let running: Drawn | undefined;
  const end = (state: "done" | "failed", detail: string): void => {
    if (running === undefined) throw new Error("no step is running");
    Object.assign(running, { state, detail, tookMs: out.now() - running.startedMs });
    view.ended(running);
    running = undefined;
    informStep = undefined;
  };
  const inform = (detail: string): void => {
    reports += 1;
    if (running === undefined || running.detail === detail) return;
    running.detail = detail;
    view.updated(running);
  };
  return {
    begin: (at) => {
      running = steps[at];
      if (running === undefined) throw new Error(`there is no step ${at}`);
      Object.assign(running, { state: "running", detail: "", startedMs: out.now() });
      view.began(running);
      informStep = inform;
    },
    inform,
    done: (detail) => end("done", detail),
    failed: (detail) => end("failed", detail),
  };
}

interface View {
  began(step: Drawn): void;
  updated(step: Drawn): void;
  ended(step: Drawn): void;
}

/** `[ 5/12] create identity … 3 certificates (0.2 s)`, one line a step. A long wait ends the line, which then begins again. */
function lineView(steps: readonly Drawn[], out: Out): View {
  const number = (step: Drawn): string => String(steps.indexOf(step) + 1).padStart(String(steps.length).length);
  const heading = (step: Drawn): string => `[${number(step)}/${steps.length}] ${step.name} … `;
  let timer: NodeJS.Timeout | undefined;
  return {
    began: (step) => out.err(heading(step)),
    updated: (step) => {
      timer ??= setTimeout(() => {
        timer = undefined;
        out.err(`${step.detail}\n${heading(step)}`);
      }, silentMsMax).unref();
    },
    ended: (step) => {
      clearTimeout(timer);
      timer = undefined;
      const verdict = step.state === "failed" ? "FAILED: " : "";
      out.err(`${verdict}${step.detail} (${humanDuration(step.tookMs)})\n`);
    },
  };
}

/** How many questions this process has asked the user. A list that was drawn before the last one is no longer just above the cursor. */
let questions = 0;

/** Call it when a question is asked below the list of steps. The next list is then drawn below the answer, not over it. */
export const keepScreen = (): void => void (questions += 1);

/** The whole list in place; each change redraws it. */
function listView(steps: readonly Drawn[], out: Out): View {
  let questionsAtLastDraw = -1;
  const draw = (): void => {
    // ESC [ n A moves the cursor up n lines, and ESC [ 2K erases a line.
    const up = questionsAtLastDraw === questions ? `\u001B[${steps.length}A` : "";
    questionsAtLastDraw = questions;
    out.err(up + steps.map((step) => `\u001B[2K${cut(formatStep(step, steps, out.paintErr), step, out.columns)}\n`).join(""));
  };
  return { began: draw, updated: draw, ended: draw };
}

function formatStep(step: Drawn, steps: readonly Drawn[], paint: Paint): string {
  const room = Math.max(...steps.map(({ name }) => name.length));
  const number = String(steps.indexOf(step) + 1).padStart(2);
  const name = step.name.padEnd(room);
  if (step.state === "waiting") return paint("dim", `  ${number}  ${name}`);
  if (step.state === "running") return `${paint("yellow", "▸")} ${number}  ${paint("bold", name)}  ${step.detail}`;
  const took = paint("dim", `(${humanDuration(step.tookMs)})`);
  const sign = step.state === "done" ? paint("green", "✓") : paint("red", "✗");
  return `${sign} ${number}  ${name}  ${step.detail} ${took}`;
}

/** A line that wraps would spoil the redraw: only the plain text of its detail is shortened. */
function cut(line: string, step: Drawn, columns: number): string {
  const plain = stripVTControlCharacters(line).length;
  if (plain < columns || step.detail.length <= plain - columns + 1) return line;
  const keep = step.detail.slice(0, step.detail.length - (plain - columns) - 2);
  return line.replace(step.detail, `${keep}…`);
}

/** For commands that follow one thing to its end: each new state once, in place on a terminal. */
export interface Follow {
  readonly inform: (text: string) => void;
  /** Clears the line in place: what came of it goes to stdout. */
  end(): void;
}

/** On a terminal in one line, cut to its width: a line that wraps could not be taken back. A line of `printLine` stays. */
export function follow(
  shell: Pick<Shell, "err" | "errIsTerminal" | "columns">,
): Follow & { readonly printLine: (line: string) => void } {
  let last = "";
  return {
    inform: (text) => {
      reports += 1;
      if (text === last) return;
      last = text;
      shell.err(shell.errIsTerminal ? `\r\u001B[2K${text.slice(0, shell.columns - 1)}` : `${text}\n`);
    },
    printLine: (line) => shell.err(shell.errIsTerminal ? `\r\u001B[2K${line}\n${last.slice(0, shell.columns - 1)}` : `${line}\n`),
    end: () => {
      if (shell.errIsTerminal && last !== "") shell.err("\r\u001B[2K");
    },
  };
}

/** Shows the line, and its changes, unless the command shows other progress in the first two seconds. Returns what ends that. */
export function reportIfSilent(describe: () => string): () => void {
  const shell = commandShell.getStore();
  if (shell === undefined) return () => undefined;
  const reportsBefore = reports;
  const progress = follow(shell);
  let hasSpoken = false;
  const timer = setInterval(() => {
    hasSpoken ||= reports === reportsBefore;
    if (hasSpoken) (informStep ?? progress.inform)(describe());
  }, silentMsMax).unref();
  return () => {
    clearInterval(timer);
    progress.end();
  };
}

/** Prints `line` if the work takes long. */
export function noteIfSlow<A>(shell: Pick<Shell, "err">, line: string, work: Promise<A>): Promise<A> {
  const timer = setTimeout(() => shell.err(`${line}\n`), silentMsMax);
  return work.finally(() => clearTimeout(timer));
}
