/**
 * A button that changes something, with the command that does the same. It is not drawn where a write would be refused. A change that is
 * complete with its request ends in a notice. One that the cluster then carries out leads to its act (`act.tsx`).
 */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { problemOf, request } from "../data/api.ts";
import { adjust, goTo } from "../data/navigation.ts";
import { isPast, mayChange, state, update, type Problem } from "../data/state.ts";
import { placeOfThing } from "../text/place.ts";
import { hintText } from "../text/words.ts";
import { Command, Failure, type Children } from "./basics.tsx";
import { answersOf, CloseButton, Dialog, ProgressLine, type Answers, type Progress } from "./form.tsx";

export { Field } from "./form.tsx";

export interface Running {
  /** Null for an action without a question. */
  readonly form: HTMLFormElement | null;
  /** Aborted when the person closes the dialog. */
  readonly signal: AbortSignal;
  readonly report: (progress: Progress) => void;
}

type ByAnswers<T> = T | ((answers: Answers) => T);

export type Ending =
  /** The notice when it is done. */
  | { readonly done: ByAnswers<string> }
  /**
   * "noun/id" of the thing whose acts show how it goes on. `asked` is the id of an act of which the cluster keeps no record. The address
   * keeps it, so that a reload does not lose the act.
   */
  | { readonly follow: ByAnswers<string>; readonly asked?: ByAnswers<string> };

export type ActionProps = Offer & Ending;

export interface Offer {
  readonly label: string;
  /** Written with aether`…` of text/command.ts. Empty where no command does the same. */
  readonly command: ByAnswers<string>;
  readonly path: ByAnswers<string>;
  readonly method?: string;
  readonly body?: (answers: Answers) => unknown;
  /** In place of the one request to `path`. What it returns stays in the dialog until that is closed, as a new token must. */
  readonly run?: (answers: Answers, running: Running) => Promise<ComponentChildren | void>;
  /** Asked first, with `children` below it. */
  readonly question?: string | undefined;
  readonly children?: ByAnswers<ComponentChildren>;
  readonly kind?: "primary" | "danger" | undefined;
  readonly wide?: boolean;
  /** An address with `?do=ID` opens the question. */
  readonly id?: string;
}

const given = <T,>(value: ByAnswers<T>, answers: Answers): T =>
  typeof value === "function" ? (value as (answers: Answers) => T)(answers) : value;

/** A request that got no answer may have been carried out. */
export function problemOfWrite(error: unknown): Problem {
  const problem = problemOf(error);
  const isUnknown = problem.reason === "unreachable" || problem.reason === "ambiguous";
  return isUnknown ? { ...problem, hint: "it may have been done all the same: look at the log before you try again" } : problem;
}

export function notifyOfFailure(label: string, { message, hint }: Problem): void {
  update({ notice: { text: `${label}: ${message}.`, hint: hintText(hint), tone: "bad" } });
}

async function perform(props: ActionProps, answers: Answers, running: Running) {
  const { path, method = "POST", body, run, command } = props;
  const send = async () => void (await request(given(path, answers), { method, body: body?.(answers) ?? {} }));
  const result = await (run ?? send)(answers, running);
  const line = given(command, answers);
  if ("follow" in props) showActsOf(given(props.follow, answers), given(props.asked, answers));
  else update({ notice: { text: given(props.done, answers), ...(line !== "" && { command: line }), tone: "good" } });
  return result;
}

/** Opens the thing's own page, unless this one has its acts. */
function showActsOf(thing: string, asked: string | undefined): void {
  // An act that the address names stands at the top of the page.
  const selector = asked === undefined ? `[data-acts-of="${CSS.escape(thing)}"]` : ".acts";
  if (asked !== undefined) goTo({ ...placeOfThing(thing), query: { asked } }, null);
  else if (document.querySelector(selector) === null) return goTo(placeOfThing(thing), null);
  update({ notice: null });
  // The dialog closes first, which takes the view back to its button.
  setTimeout(() => document.querySelector(selector)?.scrollIntoView({ block: "nearest" }), 100);
}

export function Action(props: ActionProps) {
  const { label, path, command, question, kind, id } = props;
  const [phase, setPhase] = useState<"idle" | "asking" | "busy">("idle");
  const isAllowed = mayChange(given(path, {}), props.method);
  // A question must not outlast what it was asked about. It does outlast an election, so that nothing typed is lost.
  useLayoutEffect(() => setPhase((old) => (old === "asking" ? "idle" : old)), [given(path, {}), isPast()]);
  const isCalled = isAllowed && question !== undefined && id !== undefined && state.place.query["do"] === id;
  useLayoutEffect(() => {
    if (!isCalled) return;
    setPhase("asking");
    adjust({ query: Object.fromEntries(Object.entries(state.place.query).filter(([key]) => key !== "do")) });
  }, [isCalled]);
  const button = useRef<HTMLButtonElement>(null);
  // A button often disappears once it has done its work. The focus then moves to the content, and not to the top of the page.
  useLayoutEffect(
    () => () => {
      if (button.current === document.activeElement) button.current?.closest("main")?.focus({ preventScroll: true });
    },
    [],
  );
  if (!isAllowed && phase !== "asking") return null;
  const act = async (): Promise<void> => {
    setPhase("busy");
    const report = ({ text }: Progress): void => update({ notice: { text: `${label}: ${text}`, tone: "busy" } });
    const slow = setTimeout(() => report({ text: "waiting for the cluster…" }), 1_000);
    await perform(props, {}, { form: null, signal: new AbortController().signal, report }).catch((error: unknown) =>
      notifyOfFailure(label, problemOfWrite(error)),
    );
    clearTimeout(slow);
    setPhase("idle");
  };
  return (
    <>
      <button
        ref={button}
        type="button"
        class={kind}
        title={question === undefined ? given(command, {}) : undefined}
        aria-disabled={phase === "busy"}
        onClick={() => phase === "idle" && (question === undefined ? void act() : setPhase("asking"))}
      >
        {label}
        {question !== undefined && "…"}
      </button>
      {phase === "asking" && <Question {...props} onClose={() => setPhase((old) => (old === "asking" ? "idle" : old))} />}
    </>
  );
}

interface Attempt {
  readonly progress?: Progress;
  readonly problem?: Problem;
  readonly result?: ComponentChildren;
}

/** Stays open until the action is done, so that a refusal stands beside the fields that caused it. */
function Question({ onClose, ...props }: ActionProps & { readonly onClose: () => void }) {
  const { label, question, kind, wide, command, children } = props;
  const [answers, setAnswers] = useState<Answers>({});
  const [{ progress, problem, result }, setAttempt] = useState<Attempt>({});
  const form = useRef<HTMLFormElement>(null);
  const closed = useRef(new AbortController()).current;
  const isDrawn = useRef(true);
  const isSent = useRef(false);
  useLayoutEffect(
    () => () => {
      isDrawn.current = false;
      // Neither the person nor their request has closed it, so its button has gone: somebody else has acted first.
      const isOvertaken = !closed.signal.aborted && !isSent.current && state.session !== null;
      if (isOvertaken) update({ notice: { text: `“${question}” no longer applies: the cluster has changed.`, tone: "warn" } });
    },
    [],
  );
  const read = (): void => {
    const now = form.current === null ? answers : answersOf(form.current);
    if (JSON.stringify(now) !== JSON.stringify(answers)) setAnswers(now);
  };
  // Fields come and go with the answers, and with what a view reads.
  useLayoutEffect(read);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (progress !== undefined) return;
    const report = (next: Progress): void => setAttempt({ progress: next });
    report({ text: "Waiting for the cluster…" });
    isSent.current = true;
    try {
      const shown = await perform(props, answersOf(form.current!), { form: form.current, signal: closed.signal, report });
      if (shown != null) setAttempt({ result: shown });
      else if (isDrawn.current) onClose();
    } catch (error) {
      isSent.current = false;
      if (isDrawn.current) setAttempt({ problem: problemOfWrite(error) });
      else if (error !== closed.signal.reason) notifyOfFailure(label, problemOfWrite(error));
    }
  };
  return (
    <Dialog title={question!} wide={wide} onClose={() => isDrawn.current && (closed.abort(), onClose())}>
      <form ref={form} class="fields" onInput={read} onChange={read} onSubmit={(event) => void submit(event)}>
        {result ?? given(children, answers)}
        {problem !== undefined && <Failure problem={problem} />}
        {progress !== undefined && <ProgressLine of={progress} />}
        <div class="tools">
          <CloseButton>{result == null ? "Cancel" : "Close"}</CloseButton>
          {result == null && (
            <button class={kind === "danger" ? "primary danger" : "primary"} aria-disabled={progress !== undefined}>
              {label}
            </button>
          )}
        </div>
        {result == null && given(command, answers) !== "" && <SameCommand text={given(command, answers)} />}
      </form>
    </Dialog>
  );
}

export const SameCommand = ({ text, children }: { readonly text: string } & Children) => (
  <p class="same">
    <span class="quiet">The same in a terminal</span> <Command text={text} /> {children}
  </p>
);
