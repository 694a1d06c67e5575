/** Turns an agent's receipts into commands, with the agent as their actor, and no faster than the log can bear. */
import { receiptsMax, type Frame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { LeaveAgent, RecordReceipts } from "@aether/core/internal/cluster/agent/commands";
import { reject, type Command } from "@aether/core/internal/kernel/command";
import { jsonFault } from "@aether/core/internal/kernel/json";
import type { Epoch, Stamp } from "@aether/core/internal/kernel/view";
import type { Answer } from "@aether/store/internal/types";
import { CommandWindow } from "../runner/command-window.ts";
import { deadlineMs, type SessionPorts } from "./ports.ts";
import type { Session } from "./session.ts";
import type { Views } from "./views.ts";

/** A thing's state, not parsed yet. `type` is that of its command. */
interface Receipt {
  readonly thing: string;
  readonly type: string;
  readonly id: string;
  readonly state: unknown;
  readonly sharesEntry: boolean;
}

/** A stamp from the future would make the row ignore all true receipts. */
export const isPlausible = ({ stamp, states }: Frame<"receipts">, session: Session, now: Epoch): boolean =>
  stamp.boot === session.boot &&
  stamp.epoch.generation === now.generation &&
  stamp.epoch.index <= now.index &&
  Object.keys(states).length <= receiptsMax;

/** One share: the rate at which an agent may write to the log. It sends only its newest states, so waiting loses nothing. */
const bytesPerMs = 2;
const burstMs = (512 * 1024) / bytesPerMs;
/** An agent gets one share for so many things in its view. Otherwise the starts after a failover would take minutes to be recorded. */
const thingsPerShare = 64;
/** What an entry costs besides its state. */
const entryBytes = 1_024;
/** Commands in flight for all agents of a member together, so that the leader keeps capacity for clients. */
const inFlightMax = 256;
/** So many receipts that share an entry count as one command. The leader decides all that are in flight in one turn of its event loop. */
const receiptsPerCommand = 4;
const stateDepthMax = 16;
const sessionEnded: Answer = { ok: false, rejection: reject("not_ready", "the session has ended"), leader: 0 };

export class Recorder {
  readonly #ports: SessionPorts;
  readonly #views: Views;
  /** When each agent's rate will have covered all that it has sent. The key is its name, so that a new session starts no new budget. */
  readonly #paidAt = new Map<string, number>();
  readonly #window: CommandWindow<readonly [Session, Command]>;

  constructor(ports: SessionPorts, views: Views, sessions: ReadonlyMap<string, Session>) {
    this.#ports = ports;
    this.#views = views;
    this.#window = new CommandWindow(([session, command], answer) => {
      if (sessions.get(session.name) !== session) return answer(sessionEnded);
      void ports.gateway
        .settle({ command, actor: { name: session.name, role: "agent" }, request: null }, deadlineMs)
        .then(answer);
    }, inFlightMax);
  }

  /** Resolves with the things whose states are in the log now; with null if the agent is over its budget, and none was tried. */
  async record(session: Session, frame: Frame<"receipts">): Promise<readonly string[] | null> {
    const { timers } = this.#ports;
    const waitMs = (this.#paidAt.get(session.name) ?? -Infinity) - burstMs - timers.now();
    // The frame is not kept meanwhile: the agent sends the newest states again.
    if (waitMs > 0) return new Promise((resolve) => timers.after(Math.min(waitMs, deadlineMs), () => resolve(null)));
    const states = Object.entries(frame.states);
    // The answer to an order costs only its size. The cluster sets the pace of orders, and would otherwise wait for its own limit.
    const unasked = states.filter(([thing]) => !session.unanswered.delete(thing));
    const bytes = JSON.stringify(frame.states).length + unasked.length * entryBytes;
    const shares = Math.max(1, session.sent.size / thingsPerShare);
    this.#paidAt.set(session.name, Math.max(timers.now(), this.#paidAt.get(session.name) ?? 0) + bytes / bytesPerMs / shares);
    const { epoch, boot, sequence } = frame.stamp;
    const stamp = { epoch: { generation: epoch.generation, index: epoch.index }, boot, sequence };
    const receipts = states.flatMap(([thing, state]): Receipt | [] => {
      const view = session.sent.has(thing) ? this.#views.nounOf(thing)?.view : undefined;
      if (view?.receipt === undefined) return [];
      // The leader parses the state, so the state must be fit to travel there.
      const sharesEntry = view.sharesEntry === true && jsonFault(state, Infinity, stateDepthMax) === null;
      return { thing, type: view.receipt, id: thing.slice(thing.indexOf("/") + 1), state, sharesEntry };
    });
    const shared = receipts.filter(({ sharesEntry }) => sharesEntry);
    if (shared.length < 2) return this.#recordEach(session, stamp, receipts);
    const others = receipts.filter(({ sharesEntry }) => !sharesEntry);
    return (await Promise.all([this.#recordTogether(session, stamp, shared), this.#recordEach(session, stamp, others)])).flat();
  }

  async leave(session: Session): Promise<void> {
    if (session.leaving) return;
    session.leaving = true;
    session.leaving = await this.#submit(session, LeaveAgent.of(session.name, {}));
  }

  prune(): void {
    const now = this.#ports.timers.now();
    for (const [name, at] of this.#paidAt) if (at <= now) this.#paidAt.delete(name);
  }

  /** The routine receipts get one entry. The rest then get their own commands, which say why they are refused, or are tried again. */
  async #recordTogether(session: Session, stamp: Stamp, receipts: readonly Receipt[]): Promise<readonly string[]> {
    const fields = { stamp, receipts: receipts.map(({ type, id, state }) => ({ type, id, state })) };
    const weight = Math.ceil(receipts.length / receiptsPerCommand);
    const answer = await this.#window.submit([session, RecordReceipts.unparsed(session.name, fields)], weight);
    // The rule refuses nothing, so no leader has answered. The agent sends its states again.
    if (!answer.ok) return [];
    const positions = new Set(answer.answer as readonly number[]);
    const recorded = receipts.filter((_, at) => positions.has(at)).map(({ thing }) => thing);
    const rest = receipts.filter((_, at) => !positions.has(at));
    return [...recorded, ...(await this.#recordEach(session, stamp, rest))];
  }

  async #recordEach(session: Session, stamp: Stamp, receipts: readonly Receipt[]): Promise<readonly string[]> {
    const { registry, log } = this.#ports;
    const recorded = receipts.map(async ({ thing, type, id, state }) => {
      const command = registry.command(type)?.parse({ type, id, stamp, state });
      if (command === undefined) return [];
      if ("type" in command) return (await this.#submit(session, command)) ? [thing] : [];
      log.warn("receipt-invalid", { agent: session.name, thing, message: command.message });
      return [];
    });
    return (await Promise.all(recorded)).flat();
  }

  async #submit(session: Session, command: Command): Promise<boolean> {
    return (await this.#window.submit([session, command])).ok;
  }
}
