/** The small pieces of every view. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { clockText, zoneText } from "../data/clock.ts";
import { href } from "../data/navigation.ts";
import { isPast, shown, type Problem } from "../data/state.ts";
import type { Read } from "../data/use-read.ts";
import { placeOfThing } from "../text/place.ts";
import { shapes, toneOf, type Tone } from "../text/tones.ts";
import { durationText, hintText, momentText, openingCase } from "../text/words.ts";

export interface Children {
  readonly children?: ComponentChildren;
}

/** The symbol of a tone, such as good, warn or bad. Each tone has its own shape and colour. */
export const Mark = ({ tone }: { readonly tone: Tone }) => (
  <svg class={`mark ${tone}`} viewBox="0 0 12 12" aria-hidden="true">
    <path d={shapes[tone]} />
  </svg>
);

export const Status = ({ of, tone = toneOf(of), children }: { readonly of: string; readonly tone?: Tone } & Children) => (
  <span class="status">
    <Mark tone={tone} />
    {children ?? of.replaceAll("-", " ")}
  </span>
);

/** `thing` is "noun/id". */
export const ThingLink = ({ thing, children }: { readonly thing: string } & Children) => (
  <a href={href(placeOfThing(thing))}>{children ?? thing.slice(thing.indexOf("/") + 1)}</a>
);

/** A time, relative to now unless it is `exact`. While the page shows the past it is exact, because "ago" would mislead there. */
export function Time({ at, exact = isPast() }: { readonly at: number; readonly exact?: boolean }) {
  const text = clockText(at);
  const utc = momentText(at);
  const { now } = shown();
  const isToday = text.slice(0, 10) === clockText(Date.now()).slice(0, 10);
  const relative = at > now + 2_000 ? `in ${durationText(at - now)}` : `${durationText(now - at)} ago`;
  return (
    <time dateTime={`${utc}Z`} title={text === utc ? `${utc} UTC` : `${text} ${zoneText(at)}\n${utc} UTC`}>
      {exact ? text.slice(isToday ? 11 : 0) : relative}
    </time>
  );
}

/** A command with a button that copies it. If the browser refuses the clipboard, the text is selected instead. */
export function Command({ text }: { readonly text: string }) {
  const [outcome, setOutcome] = useState("Copy");
  const copy = async ({ currentTarget }: Event): Promise<void> => {
    const code = (currentTarget as Element).previousElementSibling!;
    try {
      await navigator.clipboard.writeText(text);
      setOutcome("Copied");
    } catch {
      getSelection()?.selectAllChildren(code);
      setOutcome("Selected");
    }
  };
  return (
    <span class="command">
      {/* A browser would break a line after the dash of a flag. */}
      <code>
        {text.split(/(?<= )(--?[a-z][a-z-]*)/).map((part, at) => (at % 2 === 0 ? part : <span class="flag">{part}</span>))}
      </code>
      <button type="button" aria-live="polite" onClick={(event) => void copy(event)} onBlur={() => setOutcome("Copy")}>
        {outcome}
        <span class="unseen"> {text}</span>
      </button>
    </span>
  );
}

export const Heading = ({
  title,
  status,
  children,
}: { readonly title: string; readonly status?: ComponentChildren } & Children) => (
  <header class="heading">
    <h1>{title}</h1>
    {status}
    <div class="tools">{children}</div>
  </header>
);

export const Card = ({ title, tools, children }: { readonly title: string; readonly tools?: ComponentChildren } & Children) => (
  <section class="card" aria-label={title}>
    <header>
      <h2>{title}</h2>
      <div class="tools">{tools}</div>
    </header>
    {children}
  </section>
);

/** A list of names and values. Those without a value are left out. */
export const Facts = ({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }) => (
  <dl class="facts">
    {Object.entries(of)
      .filter(([, value]) => value != null && value !== "" && value !== false)
      .map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
  </dl>
);

export const Empty = ({ command, children }: { readonly command?: string | undefined } & Children) => (
  <div class="empty">
    <p>{children}</p>
    {command !== undefined && !isPast() && <Command text={command} />}
  </div>
);

/** Something that a reader must not miss, with what helps. */
export const Callout = ({ tone, text, children }: { readonly tone: Tone; readonly text: ComponentChildren } & Children) => (
  <div class={`callout ${tone}`}>
    <Mark tone={tone} />
    <p>{text}</p>
    <div class="tools">{children}</div>
  </div>
);

export const Failure = ({ problem: { message, hint }, children }: { readonly problem: Problem } & Children) => (
  <div role="alert">
    <Callout tone="warn" text={[`${openingCase(message)}. `, <span class="quiet">{hintText(hint)}</span>]}>
      {children}
    </Callout>
  </div>
);

export const Loading = () => (
  <p class="empty loading" role="status">
    Loading…
  </p>
);

/** Shows the answer, or why there is none. */
export function Loaded<T>({ read, children }: { readonly read: Read<T>; readonly children: (value: T) => ComponentChildren }) {
  const { value, problem, again } = read;
  return (
    <>
      {problem !== undefined && (
        <Failure problem={problem}>{problem.reason !== "not_found" && <button onClick={again}>Try again</button>}</Failure>
      )}
      {value === undefined ? problem === undefined && <Loading /> : children(value)}
    </>
  );
}

export const Bar = ({ part, tone = "busy" }: { readonly part: number; readonly tone?: Tone }) => (
  <span class={`bar ${tone}`} aria-hidden="true">
    <span style={{ width: `${Math.min(100, 100 * part)}%` }} />
  </span>
);

interface ChoiceProps {
  readonly label: string;
  readonly options: readonly string[];
  readonly value: string;
  readonly onChoose: (value: string) => void;
}

export const Choice = ({ label, options, value, onChoose }: ChoiceProps) => (
  <div class="choice" role="group" aria-label={label}>
    {options.map((option) => (
      <button key={option} aria-pressed={option === value} onClick={() => onChoose(option)}>
        {option}
      </button>
    ))}
  </div>
);
