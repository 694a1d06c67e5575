/** The keys that this member's sessions watch, for the views whose `to` has `watchedBy`. */
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Stored, World } from "@aether/core/internal/kernel/world";
import type { Session } from "./session.ts";

/** One index of watchers, and the nouns whose things go by it. */
interface Subscription {
  readonly watchers: Noun;
  readonly index: string;
  /** With the name of the index that has a thing's keys. */
  readonly nouns: Map<Noun, string>;
  readonly keysBySession: Map<Session, ReadonlySet<string>>;
  readonly sessionsByKey: Map<string, Set<Session>>;
}

export interface WatchedThing {
  readonly noun: Noun;
  readonly stored: Stored;
  readonly isWatched: boolean;
}

const none: ReadonlySet<string> = new Set();

export class Watches {
  readonly #world: World;
  readonly #subscriptions: Subscription[] = [];

  constructor(world: World, nouns: readonly Noun[]) {
    this.#world = world;
    for (const noun of nouns) {
      const to = noun.view?.to;
      if (typeof to !== "object" || !("index" in to) || to.watchedBy === undefined) continue;
      const { noun: name, index } = to.watchedBy;
      const watchers = nouns.find((each) => each.name === name);
      if (watchers === undefined) throw new Error(`the view of ${noun.name} is watched by ${name}, which is no noun`);
      const known = this.#subscriptions.find((each) => each.watchers === watchers && each.index === index);
      const subscription = known ?? { watchers, index, nouns: new Map(), keysBySession: new Map(), sessionsByKey: new Map() };
      subscription.nouns.set(noun, to.index);
      if (known === undefined) this.#subscriptions.push(subscription);
    }
  }

  add(session: Session): void {
    for (const subscription of this.#subscriptions) replaceKeys(subscription, session, this.#readKeys(subscription, session));
  }

  forget(session: Session): void {
    for (const subscription of this.#subscriptions) replaceKeys(subscription, session, none);
  }

  /** The sessions whose own rows of watchers are among these things. */
  sessionsOf(things: readonly string[], sessions: ReadonlyMap<string, Session>): ReadonlySet<Session> {
    const found = new Set<Session>();
    for (const { watchers } of this.#subscriptions) {
      const prefix = `${watchers.name}/`;
      for (const thing of things) {
        const session = thing.startsWith(prefix) ? sessions.get(thing.slice(prefix.length)) : undefined;
        if (session !== undefined) found.add(session);
      }
    }
    return found;
  }

  /** Reads the session's keys again, and returns the things under those that it has gained or lost. */
  follow(session: Session): readonly WatchedThing[] {
    return this.#subscriptions.flatMap((subscription) => {
      const keys = this.#readKeys(subscription, session);
      const differing = replaceKeys(subscription, session, keys);
      return [...subscription.nouns].flatMap(([noun, index]) =>
        this.#under(noun, index, differing).map((stored) => {
          // A thing under a lost key may be under another that is still watched.
          const isWatched = noun.indexes?.[index]?.(stored.row, stored.id).some((key) => keys.has(key)) === true;
          return { noun, stored, isWatched };
        }),
      );
    });
  }

  thingsOf(noun: Noun, session: Session): readonly Stored[] {
    return this.#subscriptions.flatMap(({ nouns, keysBySession }) => {
      const index = nouns.get(noun);
      return index === undefined ? [] : this.#under(noun, index, keysBySession.get(session) ?? none);
    });
  }

  watchersOf(noun: Noun, keys: readonly string[]): ReadonlySet<Session> {
    const sessionsByKey = this.#subscriptions.find(({ nouns }) => nouns.has(noun))?.sessionsByKey;
    const sessions = new Set<Session>();
    for (const key of keys) for (const session of sessionsByKey?.get(key) ?? []) sessions.add(session);
    return sessions;
  }

  #readKeys({ watchers, index }: Subscription, { name }: Session): ReadonlySet<string> {
    const row = this.#world.get(watchers, name)?.row;
    return row === undefined ? none : new Set(watchers.indexes?.[index]?.(row, name));
  }

  /** Each thing once. */
  #under(noun: Noun, index: string, keys: Iterable<string>): readonly Stored[] {
    const things = new Map<string, Stored>();
    for (const key of keys) for (const stored of this.#world.by(noun, index, key)) things.set(stored.id, stored);
    return [...things.values()];
  }
}

/** Returns the keys that differ from those before. */
function replaceKeys(
  { keysBySession, sessionsByKey }: Subscription,
  session: Session,
  keys: ReadonlySet<string>,
): readonly string[] {
  const before = keysBySession.get(session) ?? none;
  const gained = [...keys].filter((key) => !before.has(key));
  const lost = [...before].filter((key) => !keys.has(key));
  for (const key of gained) sessionsByKey.set(key, (sessionsByKey.get(key) ?? new Set<Session>()).add(session));
  for (const key of lost) {
    const sessions = sessionsByKey.get(key);
    if (sessions?.delete(session) === true && sessions.size === 0) sessionsByKey.delete(key);
  }
  if (keys.size === 0) keysBySession.delete(session);
  else keysBySession.set(session, keys);
  return [...gained, ...lost];
}
