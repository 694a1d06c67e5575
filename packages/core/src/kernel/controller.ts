/**
 * A controller: the pure rule by which a noun acts by itself. The leader runs it (docs/internals/controllers.md), and wakes it when
 * something changes that it has read (docs/internals/controllers.md).
 */
import type { Command } from "./command.ts";
import { finish, type Steps } from "./steps.ts";
import { byName, type Due, type Table, type World } from "./world.ts";

/** Why a controller runs. */
export interface Wakeup {
  /** Of the things ("noun/id") that it has read outside a subject, those that have changed since the last pass. Incomplete in a sweep. */
  readonly changed: ReadonlySet<string>;
  /** The rows of all nouns whose due time has come, earliest first. `at` is cluster time in Unix milliseconds. */
  readonly due: readonly Due[];
  /** Any row may have changed: check all of them. */
  readonly sweep: boolean;
  /** The sweep is only the periodic one: `changed` is complete, and no other row should need work. */
  readonly isAudit?: boolean;
  /** The runner gives it. Without it, each pass reviews all subjects. */
  readonly subscriptions?: Subscriptions;
}

export interface Controller {
  readonly name: string;
  /** The commands are submitted in order, with the role `member`. If one is refused, the wake-up is repeated later. `now` is cluster time. */
  reconcile(world: World, wakeup: Wakeup, now: number): readonly Command[];
}

/** The runner's side of the functions below. */
export interface Subscriptions {
  followChanges(noun: string): void;
  followDueTimes(noun: string): void;
  skipSweepsFor(noun: string): void;
  takeSubjects(tables: readonly Table<never>[]): Subjects;
}

export interface Subjects {
  /** The ids that need a review. Each is given once, so keep those that must wait. An id need not have a row. */
  readonly outdated: readonly string[];
  /** Runs the whole review of one subject, and subscribes the subject to what that reads. */
  readonly review: <T>(id: string, read: () => T) => T;
}

/** Reviews each id of these tables that is new or due, or whose last review has read something that has changed. */
export function reviewEach<T>(
  world: World,
  wakeup: Wakeup,
  tables: readonly Table<never>[],
  review: (id: string) => readonly T[],
): readonly T[] {
  return finish(reviewInSteps(world, wakeup, tables, review));
}

/** {@link reviewEach} with a step for each subject, for reviews that are costly and that one change may cause by the hundred. */
export function* reviewInSteps<T>(
  world: World,
  wakeup: Wakeup,
  tables: readonly Table<never>[],
  review: (id: string) => readonly T[],
): Steps<readonly T[]> {
  const subjects = subjectsOf(world, wakeup, tables);
  const results: T[] = [];
  for (const id of subjects.outdated) {
    results.push(...subjects.review(id, () => review(id)));
    yield;
  }
  return results;
}

/** For a controller that chooses the time of each review itself. A second call in a pass for the same tables throws. The ids are sorted. */
export function subjectsOf(world: World, wakeup: Wakeup, tables: readonly Table<never>[]): Subjects {
  const subjects: Subjects = wakeup.subscriptions?.takeSubjects(tables) ?? {
    outdated: [...listIds(world, tables), ...tables.flatMap(({ name }) => changedIds(wakeup, name))],
    review: (_id, read) => read(),
  };
  const due = wakeup.due.filter(({ noun }) => tables.some(({ name }) => name === noun)).map(({ id }) => id);
  return { ...subjects, outdated: [...new Set([...subjects.outdated, ...due])].toSorted() };
}

export const listIds = (world: World, tables: readonly Table<never>[]): readonly string[] =>
  tables.flatMap(({ name }) => Array.from(world.all(byName(name)), ({ id }) => id));

/** Ids of the noun's things that changed, sorted. The caller must find all that they concern: they cause no sweep. */
export function changedIds({ changed, subscriptions }: Wakeup, noun: string): readonly string[] {
  subscriptions?.followChanges(noun);
  const prefix = `${noun}/`;
  const ids = new Array<string>();
  for (const thing of changed) if (thing.startsWith(prefix)) ids.push(thing.slice(prefix.length));
  return ids.toSorted();
}

/** For a caller of `changedIds` whose ordinary pass does all that a change of these nouns needs. Such a change still starts a pass. */
export function skipSweepsFor({ subscriptions }: Wakeup, nouns: Iterable<string>): void {
  for (const noun of nouns) subscriptions?.skipSweepsFor(noun);
}

/** Ids of the noun's things whose due time has come, earliest first. */
export function dueIds({ due, subscriptions }: Wakeup, noun: string): readonly string[] {
  subscriptions?.followDueTimes(noun);
  return due.filter((thing) => thing.noun === noun).map(({ id }) => id);
}
