/**
 * Checks restores against the committed log, which is applied here to a separate copy of the rows. Staging a restore changes no desired
 * state. Applying it makes the planned changes, to the same row versions that the plan saw. Afterwards the desired state equals the backup
 * byte for byte, except for what others wrote meanwhile and what the plan said it would keep.
 *
 * `hold(condition, rule, detail)` is the assertion that ends the run with a violation.
 */
import type { Chosen } from "@aether/core/internal/cluster/backup-format/plan";
import { filesOf, observedFolder, parseThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import type { DomainEvent, EventContext } from "@aether/core/internal/kernel/event";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { makePlainWorld, type PlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { byName, type Stored, type World } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { partOf, restorationParts, restorations } from "@aether/core/internal/cluster/restoration/state";
import type { Index } from "@aether/raft/internal/types";
import { hold } from "./violation.ts";

/** The desired state as backup files: text by path. */
export type WantedFiles = ReadonlyMap<string, string>;

export function wantedFiles(world: World): WantedFiles {
  const files = registry.nouns.flatMap((noun) => [...world.all(noun)].flatMap((stored) => knownFilesOf(noun, stored)));
  return new Map(files.filter(({ path }) => !path.startsWith(`${observedFolder}/`)).map(({ path, text }) => [path, text]));
}

/** A changed row is a new object, and most rows are the same at the next look. */
const known = new WeakMap<Stored, ReturnType<typeof filesOf>>();

function knownFilesOf(noun: Noun, stored: Stored): ReturnType<typeof filesOf> {
  const files = known.get(stored) ?? filesOf(noun, stored);
  known.set(stored, files);
  return files;
}

/** A restore that may be applied from now on. */
export interface StartedRestore {
  /** Of the backup. */
  readonly goal: WantedFiles;
  /** Whether a thing is among those that the operator has asked to restore. */
  readonly chosen: Chosen;
  /** The index of the state against which it was planned. */
  readonly from: Index;
  /** The things ("noun/id") that the plan changes, each with the index of the row that the plan saw, or 0 if there was none. */
  readonly changes: ReadonlyMap<string, Index>;
  /** Things that it keeps as they are. */
  readonly keeps: ReadonlySet<string>;
}

/** A thing as a restore left it: version 0 for one that it removed. */
export interface RestoredThing {
  readonly id: string;
  readonly version: number;
  readonly value: unknown;
}

export interface AppliedRestore {
  readonly index: Index;
  readonly settings: readonly RestoredThing[];
}

export class Restores {
  /** What the log makes of the rows, up to the newest entry that anybody has applied. */
  readonly world: PlainWorld;
  readonly #rules: Registry;
  readonly applied = new Map<string, AppliedRestore>();
  readonly counts = { restores: 0, restoredThings: 0, refusedRestores: 0 };
  readonly #started = new Map<string, StartedRestore>();
  readonly #refused = new Map<string, string>();

  constructor(rules = registry) {
    this.#rules = rules;
    this.world = makePlainWorld(rules);
  }

  starts(id: string, restore: StartedRestore): void {
    this.#started.set(id, restore);
  }

  /** Records that a client was told that restore `id` was refused. */
  refused(id: string, reason: string): void {
    const { index } = this.applied.get(id) ?? {};
    hold(index === undefined, "a refused restore changes nothing", () => `${id} is refused as ${reason}, applied at ${index}`);
    this.#refused.set(id, reason);
    this.counts.refusedRestores += 1;
  }

  /** An entry's events take effect. Gives the things, "noun/id", that it is about; `about` are the entries before, by thing. */
  takes(
    events: readonly DomainEvent[],
    context: EventContext,
    about: ReadonlyMap<string, readonly Index[]>,
  ): ReadonlySet<string> {
    const applied = events.find(({ type }) => type === "RestoreApplied");
    const ofRestore = events.some(({ type }) => registry.nounOf(type)?.name.startsWith("restoration") === true);
    const expanded = events.flatMap((event) => [...(registry.nounOf(event.type)?.expand?.(event, this.world) ?? [])]);
    const things = new Set([...events, ...expanded].map(({ type, id }) => `${this.#rules.nounOf(type)?.name}/${id}`));
    const before = ofRestore ? wantedFiles(this.world) : null;
    if (applied !== undefined) this.#checkPlan(applied.id, context.index);
    this.world.apply(events, context);
    if (before === null) return things;
    const after = wantedFiles(this.world);
    if (applied === undefined) hold(same(before, after), "what is staged has no effect", () => `entry ${context.index}`);
    else this.#checkApplied(applied.id, context.index, { before, after, about });
    this.#checkStaging(context.index);
    return things;
  }

  /** Before a restore is applied: it was never refused, and the rows that it changes are still those that its plan saw. */
  #checkPlan(id: string, index: Index): void {
    const refused = this.#refused.get(id);
    hold(
      refused === undefined,
      "a refused restore changes nothing",
      () => `${id}, refused as ${refused}, is applied at ${index}`,
    );
    const restore = this.#started.get(id);
    hold(restore !== undefined, "a restore is asked for", () => `${id} is applied at ${index}`);
    for (const [thing, planned] of restore.changes) {
      const [noun, key] = splitThing(thing);
      const now = this.world.get(byName(noun), key)?.index ?? 0;
      const differs = (): string => `${id} at ${index}: ${thing} is of entry ${now}, and was of ${planned}`;
      hold(now === planned, "a restore is of what it was planned of", differs);
    }
  }

  #checkApplied(
    id: string,
    index: Index,
    { before, after, about }: { before: WantedFiles; after: WantedFiles; about: ReadonlyMap<string, readonly Index[]> },
  ): void {
    const { from, goal, changes, keeps, chosen } = this.#started.get(id) as StartedRestore;
    const isWrittenSincePlan = (thing: string): boolean => about.get(thing)?.some((at) => at > from && at < index) === true;
    for (const path of new Set([...goal.keys(), ...before.keys(), ...after.keys()])) {
      const thing = thingOf(path, goal.get(path) ?? before.get(path) ?? after.get(path) ?? "");
      const [noun, one] = splitThing(thing);
      const was = before.get(path);
      const is = after.get(path);
      const should = goal.get(path);
      if (!changes.has(thing)) hold(was === is, "a restore changes what it planned", () => `${id} at ${index} changes ${thing}`);
      if (!chosen(noun, one) || keeps.has(thing) || (isWrittenSincePlan(thing) && !changes.has(thing))) continue;
      if (differsByDesign(thing, is, should)) continue;
      const differs = (): string => `${id} at ${index}: ${thing} is ${is ?? "gone"}, and was ${should ?? "not there"}`;
      hold(withoutReason(is) === withoutReason(should), "a restored world is the one that was backed up", differs);
    }
    const settings = [...changes.keys()].flatMap((thing) => this.#settingOf(thing));
    this.applied.set(id, { index, settings });
    this.counts.restores += 1;
    this.counts.restoredThings += changes.size;
  }

  #settingOf(thing: string): RestoredThing[] {
    const [noun, id] = splitThing(thing);
    if (noun !== "setting") return [];
    const stored = this.world.get<{ readonly value: unknown }>(byName(noun), id);
    return [{ id, version: stored?.version ?? 0, value: stored?.row.value }];
  }

  /** A restore is staged in parts before it is applied. Only one is staged at a time, and no part is left of one that has ended. */
  #checkStaging(index: Index): void {
    const staging = [...this.world.all(restorations)].filter(({ row }) => row.state === "staging");
    const names = staging.map(({ id }) => id);
    hold(names.length <= 1, "one restore is staged at a time", () => `${names.join()} at ${index}`);
    const left = [...this.world.all(restorationParts)].find(({ id }) => !names.includes(partOf(id).restoration));
    hold(left === undefined, "no part outlives its restore", () => `${left?.id} at ${index}`);
  }
}

/** All rows of a world as text, in one order. */
export function formatWorld(world: World): string {
  const rows = registry.nouns.flatMap(({ name }) =>
    [...world.all(byName(name))].map((stored) =>
      JSON.stringify([name, stored.id, stored.version, stored.index, stored.at, stored.row]),
    ),
  );
  return rows.toSorted().join("\n");
}

const same = (one: WantedFiles, other: WantedFiles): boolean =>
  one.size === other.size && [...one].every(([path, text]) => other.get(path) === text);

function thingOf(path: string, text: string): string {
  const { noun, id } = parseThing(registry, path, text);
  return `${noun}/${id}`;
}

const splitThing = (thing: string): readonly [string, string] => {
  const slash = thing.indexOf("/");
  return [thing.slice(0, slash), thing.slice(slash + 1)];
};

/**
 * A service and its releases come back through a deployment. A workload that the backup lacks is removed, but not purged, and a job that
 * has finished does not run again. `is` and `should` are the thing's file now and in the backup, or "" if there is none.
 */
function differsByDesign(thing: string, is = "", should = ""): boolean {
  if (!thing.startsWith("workload/")) return thing.startsWith("app-service/");
  if (is.includes('"service": "')) return true;
  if (should === "") return is.includes('"state": "removed"');
  return is.includes('"type": "job"') && is.replace('"state": "stopped"', '"state": "running"') === should;
}

/** A drain that goes on keeps the reason it has. */
const withoutReason = (text: string | undefined): string | undefined => text?.replace(/,\n {4}"reason": ".*"/, "");
