/**
 * Renders the views that nouns declare, and sends each agent what changed for it. A change costs work only for the agents that see it.
 * A noun's `view.to` says who sees a thing:
 * - "all": every agent.
 * - "self": the agent whose name is the thing's id.
 * - `{index}`: the agents that this index of the noun gives for the row.
 * - `{index, watchedBy}`: the agents that watch one of the keys that this index gives for the row.
 * - `{agentsIn}`: the agents that have a row in that other noun.
 */
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Epoch, NounView } from "@aether/core/internal/kernel/view";
import { byName, type Stored, type World } from "@aether/core/internal/kernel/world";
import { floorLevel, isBelowFloor } from "@aether/core/internal/old-data/floor";
import { suitsOutdatedAgent } from "./outdated-agents.ts";
import type { Session } from "./session.ts";
import { Watches } from "./watches.ts";

type Viewed = Noun & { readonly view: NounView };
/** JSON; or the feature level that an agent needs to read the thing; or undefined when it is not in the view. */
type Rendered = string | number | undefined;
type Changes = Map<string, Rendered>;

/** All that an agent gets which only observes. No rule gives it more; this holds also if one did. */
const ofObservers = /^(?:agent|generation|node|node-facts)\//;

export class Views {
  readonly #world: World;
  readonly #nouns: ReadonlyMap<string, Viewed>;
  readonly #sessions: ReadonlyMap<string, Session>;
  /**
   * For each thing that goes to selected agents, the sessions that were sent it. Once it has moved or is gone, its row no longer says whom
   * to tell.
   */
  readonly #holders = new Map<string, Set<Session>>();
  readonly #watches: Watches;

  constructor(world: World, nouns: readonly Noun[], sessions: ReadonlyMap<string, Session>) {
    this.#world = world;
    this.#nouns = new Map(
      nouns.flatMap((noun) => (noun.view === undefined || noun.view.broadcast ? [] : [[noun.name, noun as Viewed]])),
    );
    this.#sessions = sessions;
    this.#watches = new Watches(world, nouns);
  }

  nounOf(thing: string): Viewed | undefined {
    return this.#nouns.get(thing.slice(0, thing.indexOf("/")));
  }

  sendWhole(session: Session, epoch: Epoch): void {
    this.forget(session);
    this.#watches.add(session);
    const all: Changes = new Map();
    for (const noun of this.#nouns.values()) {
      for (const { id, row } of this.#thingsOf(noun, session)) {
        const rendered = render(noun, row, session.level, this.#world, id);
        if (rendered !== undefined) all.set(`${noun.name}/${id}`, rendered);
      }
    }
    this.#send(session, epoch, all, true);
  }

  /** One frame for each agent that any of these things concerns. */
  sendChanges(changed: Iterable<string>, epoch: Epoch): void {
    const pending = new Map<Session, Changes>();
    const note = (session: Session, thing: string, rendered: Rendered): void => {
      if (session.sent.get(thing) !== rendered)
        pending.set(session, (pending.get(session) ?? new Map<string, Rendered>()).set(thing, rendered));
    };
    const things = this.#withDependants(changed);
    // This comes first, because the readers of a thing are found by what the sessions watch now.
    for (const session of this.#watches.sessionsOf(things, this.#sessions))
      for (const [thing, rendered] of this.#followWatches(session)) note(session, thing, rendered);
    for (const thing of things) {
      const noun = this.nounOf(thing);
      if (noun === undefined) continue;
      const id = thing.slice(noun.name.length + 1);
      if (noun.view.to === "self" && !this.#sessions.has(id)) continue;
      const row = this.#world.get(noun, id)?.row;
      const readers = this.#readersOf(noun, id, row);
      const byLevel = new Map<number, Rendered>();
      for (const session of readers) {
        if (!byLevel.has(session.level)) byLevel.set(session.level, render(noun, row, session.level, this.#world, id));
        note(session, thing, byLevel.get(session.level));
      }
      for (const session of this.#holders.get(thing) ?? []) if (!readers.has(session)) note(session, thing, undefined);
    }
    for (const [session, changes] of pending) this.#send(session, epoch, changes, false);
  }

  /** Says that nothing has changed up to this epoch. */
  sendEpoch(session: Session, epoch: Epoch): void {
    this.#send(session, epoch, new Map(), false);
  }

  forget(session: Session): void {
    for (const thing of session.sent.keys()) this.#record(session, thing, undefined);
    this.#watches.forget(session);
  }

  /** The things under the keys that the session has begun or ceased to watch, as it should have them. No other session is concerned. */
  #followWatches(session: Session): Changes {
    const changes: Changes = new Map();
    for (const { noun, stored, isWatched } of this.#watches.follow(session)) {
      const row = isWatched ? stored.row : undefined;
      changes.set(`${noun.name}/${stored.id}`, render(noun, row, session.level, this.#world, stored.id));
    }
    return changes;
  }

  /** Adds the things that depend on a changed one, through their view's `follows`, `followsById`, `followsRelated` or `agentsIn`. */
  #withDependants(changed: Iterable<string>): readonly string[] {
    const things = [...changed];
    const idsIn = (noun: string): readonly string[] => {
      const prefix = `${noun}/`;
      return things.filter((thing) => thing.startsWith(prefix)).map((thing) => thing.slice(prefix.length));
    };
    const dependants = new Array<string>();
    for (const noun of this.#nouns.values()) {
      const { to, follows = typeof to === "object" && "agentsIn" in to ? to.agentsIn : undefined } = noun.view;
      if (follows !== undefined && things.some((thing) => thing.startsWith(`${follows}/`)))
        for (const { id } of this.#world.all(noun)) dependants.push(`${noun.name}/${id}`);
      const { followsById, followsRelated } = noun.view;
      if (followsById !== undefined) for (const id of idsIn(followsById)) dependants.push(`${noun.name}/${id}`);
      if (followsRelated === undefined) continue;
      for (const related of idsIn(followsRelated.noun))
        for (const id of followsRelated.listIds(this.#world, related)) dependants.push(`${noun.name}/${id}`);
    }
    return [...things, ...dependants];
  }

  /** The things of this noun that the session's agent sees. */
  #thingsOf(noun: Viewed, session: Session): Iterable<Stored> {
    const { name } = session;
    const { to } = noun.view;
    if (to === "all") return this.#world.all(noun);
    if (to !== "self" && "agentsIn" in to)
      return this.#world.get(byName(to.agentsIn), name) === undefined ? [] : this.#world.all(noun);
    if (to !== "self" && to.watchedBy !== undefined) return this.#watches.thingsOf(noun, session);
    if (to !== "self") return this.#world.by(noun, to.index, name);
    const own = this.#world.get(noun, name);
    return own === undefined ? [] : [own];
  }

  /** The sessions that see this thing. `row` is undefined for a thing that is gone. */
  #readersOf(noun: Viewed, id: string, row: unknown): ReadonlySet<Session> {
    const { to } = noun.view;
    if (to === "all") return new Set(this.#sessions.values());
    if (to !== "self" && "agentsIn" in to)
      return new Set([...this.#world.all(byName(to.agentsIn))].flatMap((agent) => this.#sessions.get(agent.id) ?? []));
    const assigned = to === "self" || row === undefined ? undefined : noun.indexes?.[to.index]?.(row, id);
    if (to !== "self" && to.watchedBy !== undefined) return this.#watches.watchersOf(noun, assigned ?? []);
    return new Set((to === "self" ? [id] : (assigned ?? [])).flatMap((name) => this.#sessions.get(name) ?? []));
  }

  /** The frame is put together from texts that are JSON already. */
  #send(session: Session, epoch: Epoch, changes: Changes, whole: boolean): void {
    const things: string[] = [];
    const removed: string[] = [];
    const refused: string[] = [];
    for (const [thing, rendered] of changes) {
      if (session.observeOnly === true && !ofObservers.test(thing)) continue;
      this.#record(session, thing, rendered);
      if (rendered === undefined) session.unanswered.delete(thing);
      // An agent's own row changes with its own receipts, which is no order.
      else if (!whole && !thing.startsWith("agent/")) session.unanswered.add(thing);
      if (rendered === undefined) removed.push(JSON.stringify(thing));
      else (typeof rendered === "number" ? refused : things).push(`${JSON.stringify(thing)}:${rendered}`);
    }
    const head = `"t":"view","epoch":${JSON.stringify(epoch)},"level":${session.level},"whole":${whole}`;
    session.link.send(`{${head},"things":{${things.join()}},"removed":[${removed.join()}],"refused":{${refused.join()}}}`);
  }

  /** Remembers what the session was last sent of the thing. */
  #record(session: Session, thing: string, rendered: Rendered): void {
    const holders = this.#holders.get(thing);
    if (rendered === undefined) {
      session.sent.delete(thing);
      if (holders?.delete(session) === true && holders.size === 0) this.#holders.delete(thing);
      return;
    }
    session.sent.set(thing, rendered);
    if (typeof this.nounOf(thing)?.view.to === "object") this.#holders.set(thing, (holders ?? new Set<Session>()).add(session));
  }
}

function render({ name, view }: Noun, row: unknown, level: number, world: World, id: string): Rendered {
  if (view === undefined || row === undefined) return undefined;
  const renderedAt = Math.max(level, floorLevel);
  const needed = view.needs?.(row) ?? 0;
  if (needed > renderedAt) return needed;
  const rendered = view.render(row, renderedAt, world, id);
  if (rendered === undefined) return undefined;
  return isBelowFloor(level) && !suitsOutdatedAgent(`${name}/${id}`, rendered) ? floorLevel : JSON.stringify(rendered);
}
