/** Asks a member's own agents, and returns the answers that come in time. */
import type { Frame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { jsonFault } from "@aether/core/internal/kernel/json";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import type { Clock } from "@aether/raft/internal/types";
import type { Session } from "./session.ts";

export interface Question {
  readonly names: readonly string[];
  readonly topic: string;
  readonly body?: unknown;
  readonly withinMs: number;
}

/** `ageMs`: how old an answer from the member's memory is. `unfit`: the fault in the agent's last heartbeat. */
export interface Reply {
  readonly name: string;
  readonly body?: unknown;
  readonly fault?: string | undefined;
  readonly ageMs?: number;
  readonly unfit?: string;
}

interface Open {
  readonly waiting: Set<Session>;
  readonly replies: Reply[];
  readonly finish: () => void;
}

/** All that an agent is asked which only observes, or is outdated. So neither bids in an auction. */
const readingTopics = new Set(["telemetry", "log", "facts"]);
const openMax = 1_000;
/** Agents asked in one turn of the event loop. Between turns, the question leaves for the other members and the first answers are read. */
const askedPerTurn = 128;

/** Turns a body that cannot be serialised as JSON again into a fault: it would make the message with all other replies fail. */
function passable(body: unknown): Pick<Reply, "body" | "fault"> {
  const expected = jsonFault(body, Infinity, 32);
  return expected === null ? { body } : { fault: `its answer is not ${expected}` };
}

function refuseQuestion(session: Session | undefined): Reply | null {
  if (session === undefined) return null;
  const { name, observeOnly, level } = session;
  if (observeOnly === true) return { name, fault: `node ${name} only observes` };
  return isBelowFloor(level) ? { name, fault: `the agent of ${name} is outdated; run: aether cluster upgrade` } : null;
}

function newestSample({ name, telemetry, fault }: Session, now: number): Reply | null {
  if (telemetry === null) return null;
  const sample = passable((JSON.parse(telemetry.beat) as Frame<"beat">).telemetry);
  return {
    name,
    ...sample,
    ageMs: Math.round(now - telemetry.at),
    ...(fault === undefined ? {} : { unfit: fault.slice(0, 300) }),
  };
}

export class Questions {
  readonly #timers: Clock;
  readonly #sessions: ReadonlyMap<string, Session>;
  readonly #open = new Map<number, Open>();
  #lastId = 0;

  constructor(timers: Clock, sessions: ReadonlyMap<string, Session>) {
    this.#timers = timers;
    this.#sessions = sessions;
  }

  /** Agents of other members, and those that are late, have no reply. */
  ask(question: Question): Promise<readonly Reply[]> {
    if (readingTopics.has(question.topic)) return this.#ask(question);
    const refused = question.names.flatMap((name) => refuseQuestion(this.#sessions.get(name)) ?? []);
    if (refused.length === 0) return this.#ask(question);
    const barred = new Set(refused.map(({ name }) => name));
    const names = question.names.filter((name) => !barred.has(name));
    return this.#ask({ ...question, names }).then((replies) => [...refused, ...replies]);
  }

  async #ask({ names, topic, body, withinMs }: Question): Promise<readonly Reply[]> {
    const asked = names.flatMap((name) => this.#sessions.get(name) ?? []);
    const now = this.#timers.now();
    if (topic === "telemetry") return asked.flatMap((session) => newestSample(session, now) ?? []);
    if (asked.length === 0 || this.#open.size >= openMax)
      return asked.map(({ name }) => ({ name, fault: "its member has too many open questions" }));
    const id = ++this.#lastId;
    const waiting = new Set(asked);
    const replies = new Array<Reply>();
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        this.#open.delete(id);
        resolve(replies);
      };
      const cancel = this.#timers.after(withinMs, finish);
      this.#open.set(id, { waiting, replies, finish });
      const unasked = [...waiting];
      const takeTurn = (leftMs: number): void => {
        if (leftMs < 0 || !this.#open.has(id)) return;
        const text = JSON.stringify({ t: "ask", id, topic, body, withinMs: Math.floor(leftMs) } satisfies Frame<"ask">);
        for (const session of unasked.splice(0, askedPerTurn)) if (waiting.has(session)) session.link.send(text);
        if (unasked.length > 0) this.#timers.immediate(() => takeTurn(now + withinMs - this.#timers.now()));
      };
      takeTurn(withinMs);
    });
  }

  answered(session: Session, { id, body, fault }: Frame<"answer">): void {
    const open = this.#open.get(id);
    if (open?.waiting.delete(session) !== true) return;
    // It travels on as JSON, which has no `undefined`.
    open.replies.push({ name: session.name, ...(fault === undefined ? passable(body ?? null) : { fault }) });
    if (open.waiting.size === 0) open.finish();
  }

  forget(session: Session): void {
    for (const open of this.#open.values()) if (open.waiting.delete(session) && open.waiting.size === 0) open.finish();
  }
}
