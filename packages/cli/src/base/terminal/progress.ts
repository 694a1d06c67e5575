/**
 * Progress goes to stderr. On a terminal a list of steps is drawn again and again in place; elsewhere each step is one plain
 * line, begun when the step begins and ended when it ends, so that a log shows where a killed run stood.
 */
import { stripVTControlCharacters } from "node:util";
import { questions } from "./questions.ts";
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

/** The progress that was shown last, while it stands. */
interface Shown {
  readonly sinceMs: number;
  readonly isTerminal: boolean;
  /** Shows that the wait goes on. It gets its length in words. */
  readonly remind: (waited: string) => void;
  /** How long it must have stood for the next reminder. */
  dueMs: number;
}

let shown: Shown | undefined;

const tickMs = 1_000;
/** A terminal counts the seconds in place. In a log each reminder is a line, so they come later, and thin out. */
const logReminderMsMin = 5_000;

function noteShown(isTerminal: boolean, remind: Shown["remind"]): Shown {
  shown = { sinceMs: performance.now(), isTerminal, remind, dueMs: isTerminal ? silentMsMax : logReminderMsMin };
  return shown;
}

function remindIfDue(): void {
  if (shown === undefined || questions.unanswered > 0) return;
  const waitedMs = Math.round((performance.now() - shown.sinceMs) / tickMs) * tickMs;
  if (waitedMs < shown.dueMs) return;
  shown.dueMs = waitedMs + (shown.isTerminal ? tickMs : Math.max(logReminderMsMin, waitedMs / 4));
  shown.remind(`${waitedMs / 1_000} s so far`);
}

/** Steps by name, in order. */
export function stepProgress(names: readonly string[], out: Out): StepProgress {
  const steps: Drawn[] = names.map((name) => ({ name, state: "waiting", detail: "", startedMs: 0, tookMs: 0 }));
  const view = out.errIsTerminal ? listView(steps, out) : lineView(steps, out);
  let running: Drawn | undefined;
  let timer: NodeJS.Timeout | undefined;
  const noteStep = (step: Drawn) =>
    noteShown(out.errIsTerminal, (waited) => view.reminded(step, `${step.detail} (${waited})`.trim()));
  const end = (state: "done" | "failed", detail: string): void => {
    if (running === undefined) throw new Error("no step is running");
    Object.assign(running, { state, detail, tookMs: out.now() - running.startedMs });
    view.ended(running);
    running = undefined;
    informStep = undefined;
    shown = undefined;
    clearInterval(timer);
  };
  const inform = (detail: string): void => {
    reports += 1;
    if (running === undefined || running.detail === detail) return;
    running.detail = detail;
    view.updated(running);
    noteStep(running);
  };
  return {
    begin: (at) => {
      running = steps[at];
      if (running === undefined) throw new Error(`there is no step ${at}`);
      Object.assign(running, { state: "running", detail: "", startedMs: out.now() });
      view.began(running);
      informStep = inform;
      noteStep(running);
      timer = setInterval(remindIfDue, tickMs).unref();
    },
    inform,
    done: (detail) => end("done", detail),
    failed: (detail) => end("failed", detail),
  };
}

interface View {
  began(step: Drawn): void;
  updated(step: Drawn): void;
  reminded(step: Drawn, detail: string): void;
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
    reminded: (step, detail) => out.err(`${detail}\n${heading(step)}`),
    ended: (step) => {
      clearTimeout(timer);
      timer = undefined;
      const verdict = step.state === "failed" ? "FAILED: " : "";
      out.err(`${verdict}${step.detail} (${humanDuration(step.tookMs)})\n`);
    },
  };
}

/** The whole list in place; each change redraws it. */
function listView(steps: readonly Drawn[], out: Out): View {
  let questionsAtLastDraw = -1;
  const draw = (drawn: readonly Drawn[]): void => {
    // ESC [ n A moves the cursor up n lines, and ESC [ 2K erases a line.
    const up = questionsAtLastDraw === questions.asked ? `\u001B[${steps.length}A` : "";
    questionsAtLastDraw = questions.asked;
    out.err(up + drawn.map((step) => `\u001B[2K${cut(formatStep(step, drawn, out.paintErr), step, out.columns)}\n`).join(""));
  };
  const redraw = (): void => draw(steps);
  const reminded: View["reminded"] = (step, detail) => draw(steps.with(steps.indexOf(step), { ...step, detail }));
  return { began: redraw, updated: redraw, reminded, ended: redraw };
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
  let own: Shown | undefined;
  const show = (text: string): void =>
    shell.err(shell.errIsTerminal ? `\r\u001B[2K${text.slice(0, shell.columns - 1)}` : `${text}\n`);
  // The last line of a log may be about a part that has ended, so it is not repeated. A log gets the time of the whole command.
  const remind = (waited: string): void =>
    show(shell.errIsTerminal ? `${last} (${waited})` : `still waiting (${Math.round(performance.now() / 1_000)} s in all)`);
  return {
    inform: (text) => {
      reports += 1;
      if (text === last) return;
      last = text;
      show(text);
      own = noteShown(shell.errIsTerminal, remind);
    },
    printLine: (line) => shell.err(shell.errIsTerminal ? `\r\u001B[2K${line}\n${last.slice(0, shell.columns - 1)}` : `${line}\n`),
    end: () => {
      if (shown === own) shown = undefined;
      if (shell.errIsTerminal && last !== "") shell.err("\r\u001B[2K");
    },
  };
}

/** For a log of work with many short steps, which is polled: a step that is over within two seconds of the last line gets none. */
export function thinOut(inform: Follow["inform"]): Follow["inform"] {
  let line = "";
  let shownAtMs = -Infinity;
  return (text) => {
    if (text !== line && performance.now() - shownAtMs >= silentMsMax) {
      line = text;
      shownAtMs = performance.now();
    }
    inform(line);
  };
}

/**
 * For the time of a wait. Once `isSilent` after two seconds, it shows the line and its changes. Whatever progress stands unchanged then
 * gets reminders. Returns what ends that.
 */
function reportWait(shell: Shell | undefined, describe: () => string, isSilent: () => boolean): () => void {
  if (shell === undefined) return () => undefined;
  const progress = follow(shell);
  let hasSpoken = false;
  const speaking = setInterval(() => {
    if (questions.unanswered > 0) return;
    hasSpoken ||= isSilent();
    if (hasSpoken) (informStep ?? progress.inform)(describe());
  }, silentMsMax).unref();
  const reminding = setInterval(remindIfDue, tickMs).unref();
  return () => {
    clearInterval(speaking);
    clearInterval(reminding);
    progress.end();
  };
}

/** Shows the line, and its changes, unless the command shows other progress in the first two seconds. Returns what ends that. */
export function reportIfSilent(describe: () => string): () => void {
  const reportsBefore = reports;
  return reportWait(commandShell.getStore(), describe, () => reports === reportsBefore);
}

/** For one request or program: shows `line` if the work takes long, unless progress that stands says already what it is for. */
export function noteIfSlow<A>(shell: Shell | undefined, line: string, work: Promise<A>): Promise<A> {
  const endReports = reportWait(
    shell,
    () => line,
    () => shown === undefined,
  );
  return work.finally(endReports);
}
