/** The output of instances, live. A search reads their whole logs, and keeps the lines that match. */
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { readLog, type Position } from "../data/logs.ts";
import { state, type Problem } from "../data/state.ts";
import { phrasePattern, plainText, splitLines } from "../text/log-lines.ts";
import { counted, numberText } from "../text/words.ts";
import { Card, Failure } from "./basics.tsx";
import { Download } from "./download.tsx";
import { Search } from "./table.tsx";

/** Each has a websocket, of which a member serves 512, and the command's forwarder 64. */
const followedMax = 20;
/** The other instances are read in turn. Each reading costs its node a TLS connection, so they are paced. */
const turns = { everyMs: 100, atOnce: 4, restMs: 3_000 };
const kept = { lines: 1_000, chars: 200_000 };
const drawMs = 100;

interface Line {
  readonly key: number;
  readonly placement: string;
  readonly name: string;
  readonly text: string;
}

/** The lines of all instances in the order of their arrival, since logs have no times. */
class Transcript {
  lines: readonly Line[] = [];
  /** By placement: a last line without its end, such as a prompt. */
  readonly open = new Map<string, Line>();
  /** By placement: how many lines have come, including those that are no longer kept. */
  readonly counts = new Map<string, number>();
  readonly #onChange: () => void;
  #keys = 0;
  #timer = 0;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  #add({ placement, name }: InstanceShown, texts: readonly string[], rest: string): void {
    const lineOf = (text: string): Line => ({ key: this.#keys++, placement, name, text });
    const all = [...this.lines, ...texts.slice(-kept.lines).map(lineOf)].slice(-kept.lines);
    let chars = 0;
    this.lines = all.slice(all.findLastIndex(({ text }) => (chars += text.length) > kept.chars) + 1);
    this.counts.set(placement, (this.counts.get(placement) ?? 0) + texts.length);
    if (rest === "") this.open.delete(placement);
    else this.open.set(placement, lineOf(rest));
    this.#changed();
  }

  /** Takes the bytes of an instance's log, and keeps the lines that hold the phrase. */
  writer(instance: InstanceShown, phrase: string): (bytes: Uint8Array) => void {
    const decoder = new TextDecoder();
    const pattern = phrasePattern(phrase);
    const matching = (texts: readonly string[]): readonly string[] => texts.map(plainText).filter((text) => pattern.test(text));
    let rest = "";
    return (bytes) => {
      const split = splitLines(rest + decoder.decode(bytes, { stream: true }));
      rest = split.rest;
      this.#add(instance, matching(split.lines), matching([rest])[0] ?? "");
    };
  }

  forget(placement: string): void {
    this.lines = this.lines.filter((line) => line.placement !== placement);
    this.open.delete(placement);
    this.counts.delete(placement);
    this.#changed();
  }

  #changed(): void {
    if (this.#timer !== 0) return;
    this.#timer = window.setTimeout(() => {
      this.#timer = 0;
      this.#onChange();
    }, drawMs);
  }
}

export function Output({ name, instances }: { readonly name: string; readonly instances: readonly InstanceShown[] }) {
  const [version, setVersion] = useState(0);
  const transcript = useMemo(() => new Transcript(() => setVersion((old) => old + 1)), []);
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  const phrase = state.place.query["q"] ?? "";
  const followed = instances.slice(0, followedMax);
  const earlier = Math.ceil(200 / instances.length);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current!.scrollTop = box.current!.scrollHeight;
  }, [version]);
  const lines = useMemo(() => {
    const pattern = phrase === "" ? null : phrasePattern(phrase);
    return [...transcript.lines, ...transcript.open.values()].slice(-kept.lines).map(({ key, name: source, text }) => (
      <span key={key}>
        {followed.length > 1 && <span class="quiet">{source} </span>}
        {pattern === null ? text : text.split(pattern).map((part, at) => (at % 2 === 1 ? <mark>{part}</mark> : part))}
        {"\n"}
      </span>
    ));
  }, [version, followed.length > 1]);
  const found = [...transcript.counts.values()].reduce((sum, count) => sum + count, transcript.open.size);
  const tools = [<Search label="Search the output" />, <Download name={name} instances={instances} />];
  return (
    <Card title={`Output of ${name}`} tools={tools}>
      {followed.map((instance) => (
        <Follower key={instance.placement} {...{ instance, transcript, phrase }} lines={earlier} />
      ))}
      <pre
        ref={box}
        class="output"
        role="log"
        aria-live="off"
        aria-label={`Output of ${name}`}
        tabIndex={0}
        onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) =>
          (isAtEnd.current = scrollHeight - scrollTop - clientHeight < 20)
        }
      >
        {lines.length > 0 ? lines : <span class="quiet">{phrase === "" ? "No output yet." : "No line matches yet."}</span>}
      </pre>
      {phrase !== "" && (
        <p class="more" role="status">
          Found {counted(found, "line")}.{found > lines.length && ` These are the last ${numberText(lines.length)}.`}
        </p>
      )}
      {instances.length > followedMax && (
        <Rounds key={phrase} instances={instances.slice(followedMax)} {...{ transcript, phrase }} lines={earlier} />
      )}
    </Card>
  );
}

interface FollowerProps {
  readonly instance: InstanceShown;
  readonly transcript: Transcript;
  readonly phrase: string;
  /** How many earlier lines it begins with. */
  readonly lines: number;
}

/** Writes one instance's lines into the transcript, and draws only why it cannot. */
function Follower({ instance, transcript, phrase, lines }: FollowerProps) {
  const [problem, onEnd] = useState<Problem | null>(null);
  const [attempt, setAttempt] = useState(0);
  const hasStarted = instance.state !== "placed";
  useEffect(() => {
    onEnd(null);
    if (!hasStarted) return;
    // It may have been read in turn until now.
    transcript.forget(instance.placement);
    const onBytes = transcript.writer(instance, phrase);
    const stop = readLog(instance, { lines: phrase === "" ? lines : undefined, follow: true, onBytes, onEnd });
    return () => {
      stop();
      transcript.forget(instance.placement);
    };
  }, [instance.run, hasStarted, phrase, attempt, state.live?.status.member]);
  return (
    problem && (
      <Failure problem={{ ...problem, message: `the output of ${instance.name} is missing: ${problem.message}` }}>
        <button onClick={() => setAttempt(attempt + 1)}>Try again</button>
      </Failure>
    )
  );
}

interface Cursor {
  readonly onBytes: (bytes: Uint8Array) => void;
  from?: Position;
  /** While it is being read. */
  stop?: (() => void) | undefined;
  outcome?: "read" | "missing";
}

/** Reads one instance after the other, each from where it was left, and tells how many it has reached. */
function Rounds({
  instances,
  transcript,
  phrase,
  lines,
}: Omit<FollowerProps, "instance"> & { readonly instances: readonly InstanceShown[] }) {
  const latest = useRef(instances);
  const cursors = useRef(new Map<string, Cursor>()).current;
  const [, redraw] = useState({});
  latest.current = instances;
  useEffect(() => {
    let queue = new Array<InstanceShown>();
    let open = 0;
    let restUntil = 0;
    const drop = (placement: string): void => {
      cursors.get(placement)!.stop?.();
      cursors.delete(placement);
      transcript.forget(placement);
    };
    const beginRound = (): void => {
      queue = latest.current.filter((instance) => instance.state !== "placed").toReversed();
      const present = new Set(queue.map(({ placement }) => placement));
      // Its lines stay: a Follower may have taken it over.
      for (const placement of cursors.keys()) if (!present.has(placement)) cursors.delete(placement);
    };
    const timer = setInterval(() => {
      if (document.hidden || open === turns.atOnce) return;
      if (queue.length === 0 && open === 0 && performance.now() > restUntil) beginRound();
      const instance = queue.pop();
      if (instance === undefined) return;
      const cursor = cursors.get(instance.placement) ?? { onBytes: transcript.writer(instance, phrase) };
      cursors.set(instance.placement, cursor);
      open++;
      cursor.stop = readLog(instance, {
        // Without a position, a log that was empty at the last turn is new from its first line.
        ...{ lines: phrase === "" && cursor.outcome !== "read" ? lines : undefined, from: cursor.from, follow: false },
        onBytes: cursor.onBytes,
        onPosition: (position) => (cursor.from = position),
        onEnd: (problem) => {
          cursor.stop = undefined;
          cursor.outcome = problem === null ? "read" : "missing";
          open = open - 1;
          restUntil = performance.now() + turns.restMs;
          redraw({});
        },
      });
    }, turns.everyMs);
    return () => {
      clearInterval(timer);
      for (const placement of cursors.keys()) drop(placement);
    };
  }, []);
  const count = (outcome: Cursor["outcome"]): number => [...cursors.values()].filter((each) => each.outcome === outcome).length;
  const missing = count("missing");
  return (
    <p class="more">
      The first {followedMax} instances are live. The others are read in turn: {numberText(count("read"))} of{" "}
      {numberText(instances.length)} so far.
      {missing > 0 && ` The output of ${counted(missing, "instance")} is missing.`}
    </p>
  );
}
