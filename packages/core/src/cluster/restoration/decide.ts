/**
 * The rules of restorations. A restore can be too large for one entry, so it is begun, then *staged* in parts that change nothing yet, and
 * then applied by one entry. The events to restore (`facts`) are made here, on the leader, by each noun's backup codec: nobody can stage
 * an event that a codec would not make. With `overrides`, for a plan that nobody has reviewed, things that changed since are restored too.
 */
import { featureLevelOf } from "../cluster/state.ts";
import { reject, nothing, type CommandType, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { jsonEqual } from "../../kernel/json.ts";
import type { Registry } from "../../kernel/registry.ts";
import { byName, type Stored, type World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import type { DesiredThing } from "./desired-thing.ts";
import { PlannedWorld, type ChangingThing } from "./planned-world.ts";
import {
  dropEvents,
  dropStagedRestorations,
  partId,
  partOf,
  restorationParts,
  restorations,
  type RestorationRow,
} from "./state.ts";

/** Rows of restorations that are kept, the newest. */
export const restorationsMax = 20;

/** One at a time: a restoration that begins takes the place of one that was not applied. */
export function decideBegin(world: World, { id, source, things, parts }: typeof commands.BeginRestore.Type): Decision {
  const known = world.get(restorations, id)?.row;
  if (known !== undefined) {
    const same = known.state === "staging" && known.things === things && known.parts === parts;
    if (same && jsonEqual(known.source, source)) return nothing;
    return reject("conflict", `there is a restoration ${id} already, which is ${known.state}`, "begin one of another name");
  }
  const rows = [...world.all(restorations)].toSorted((a, b) => b.index - a.index || (a.id < b.id ? -1 : 1));
  const dropped = dropStagedRestorations(world);
  const forgotten = rows.slice(restorationsMax - 1).map((old) => events.RestoreForgotten.of(old.id, {}));
  return { events: [...dropped, ...forgotten, events.RestoreBegun.of(id, { source, things, parts })] };
}

export function decideDrop(world: World, { id }: typeof commands.DropRestore.Type): Decision {
  const stored = requireRestoration(world, id);
  if ("rejected" in stored) return stored;
  if (stored.row.state === "applied")
    return reject("conflict", `restoration ${id} is applied`, "to undo it, restore the moment before it");
  return stored.row.state === "dropped" ? nothing : { events: dropEvents(stored) };
}

export function decideStage(registry: Registry, world: World, command: typeof commands.StageRestorePart.Type): Decision {
  const { restoration, part } = partOf(command.id);
  const stored = requireStaging(world, restoration);
  if ("rejected" in stored) return stored;
  const { parts, staged } = stored.row;
  if (part > parts)
    return reject("invalid", `restoration ${restoration} has ${parts} parts, and no part ${part}`, "begin another");
  if (staged.includes(part)) {
    // A repeated command changes nothing. With `overrides` the stored versions are the leader's own, so they are not compared.
    const there = world.get(restorationParts, command.id)?.row.things ?? [];
    const named = ({ noun, id, version }: Pick<ChangingThing, "noun" | "id" | "version">): unknown =>
      command.overrides === true ? { noun, id } : { noun, id, version };
    const same = jsonEqual(there.map(named), command.things.map(named));
    if (same) return nothing;
    return reject("conflict", `part ${part} of restoration ${restoration} is there, and is another one`, "begin another");
  }
  const things: ChangingThing[] = [];
  const facts: DomainEvent[] = [];
  for (const desired of command.things) {
    const made = planRestoreEvents(
      registry,
      world,
      command.overrides === true ? { ...desired, ...positionOf(world, desired) } : desired,
    );
    if ("rejected" in made) return made;
    facts.push(...made.facts);
    things.push(made.thing);
  }
  // Staged events must keep to the feature level like any others, or a member of an older build could not read them.
  const tooNewFact = facts.find(({ type }) => (registry.event(type)?.level ?? Infinity) > featureLevelOf(world));
  if (tooNewFact !== undefined) return tooNew(world, tooNewFact.type);
  const partStaged = events.RestorePartStaged.of(command.id, { things, events: facts });
  return { events: [partStaged, events.RestorePartAdded.of(restoration, { part })] };
}

function positionOf(world: World, { noun, id }: Pick<ChangingThing, "noun" | "id">): Pick<ChangingThing, "version" | "index"> {
  const { version = 0, index = 0 } = world.get(byName(noun), id) ?? {};
  return { version, index };
}

function planRestoreEvents(
  registry: Registry,
  world: World,
  { noun, id, version, ...desired }: DesiredThing,
): Rejection | { readonly thing: ChangingThing; readonly facts: readonly DomainEvent[] } {
  const codec = registry.noun(noun)?.backup;
  if (codec === undefined) return reject("invalid", `a ${noun} is nothing that is restored`, "leave it out");
  const isAbsent = desired.absent === true;
  if (isAbsent === Object.hasOwn(desired, "wanted"))
    return reject("invalid", `${noun} ${id} is either wanted or absent`, "give one of both");
  const stored = world.get(byName(noun), id);
  const thing = { noun, id, version, index: desired.index ?? stored?.index ?? 0, ...(isAbsent && { absent: true as const }) };
  const changed = staleness(thing, stored);
  if (changed !== null) return changed;
  const facts = codec.restore(id, stored?.row, isAbsent ? undefined : desired.wanted, world);
  if (typeof facts === "string") return reject("conflict", `${noun} ${id} cannot be restored: ${facts}`, "plan again without it");
  const level = isAbsent || facts.length === 0 ? 0 : (codec.level?.(desired.wanted) ?? 0);
  return level > featureLevelOf(world) ? tooNew(world, `${noun} ${id}`) : { thing, facts };
}

const tooNew = (world: World, what: string): Rejection =>
  reject(
    "feature_level",
    `${what} needs a feature level above ${featureLevelOf(world)}, which the cluster is at`,
    "raise the cluster's feature level first: aether cluster upgrade --finalize",
  );

/** The refusal if the row is no longer the one that the plan was made from, or null. The index tells a thing that was created again. */
function staleness({ noun, id, version, index }: ChangingThing, stored: Stored | undefined): Rejection | null {
  const now = stored?.version ?? 0;
  if (now === version && (stored?.index ?? 0) === index) return null;
  const changeText = now === version ? "was deleted and created again" : `is at version ${now}`;
  const is = now === 0 ? "does not exist" : changeText;
  return reject("stale", `${noun} ${id} ${is}, and the plan was made of version ${version}`, "plan the restore again");
}

/**
 * Answer `{things, appliedAt}`, the index null when it is applied by this very entry.
 * Invariant: a restore takes effect whole, in one entry, or not at all. It overwrites no row that has changed since the plan, unless
 * `overrides` allows that, and leaves only a world that the rules of every noun accept.
 */
export function decideApply(registry: Registry, world: World, { id, overrides }: typeof commands.ApplyRestore.Type): Decision {
  const stored = requireRestoration(world, id);
  if ("rejected" in stored) return stored;
  const { state, parts, staged, things, appliedAt } = stored.row;
  if (state === "applied") return { events: [], answer: { things, appliedAt } };
  if (state === "dropped") return wasDropped(id);
  if (staged.length < parts)
    return reject("conflict", `${staged.length} of the ${parts} parts of restoration ${id} are there`, "stage the others first");
  const after = new PlannedWorld(registry, world);
  const entries: number[] = [];
  let eventCount = 0;
  let thingCount = 0;
  for (let part = 1; part <= parts; part++) {
    const there = world.get(restorationParts, partId(id, part));
    if (there === undefined) throw new Error(`restoration ${id} counts its part ${part}, which is not there`);
    const byThing = overrides && Map.groupBy(there.row.events, (event) => `${registry.nounOf(event.type)?.name}/${event.id}`);
    for (const planned of there.row.things) {
      const thing = byThing ? overridden(registry, world, planned, byThing.get(`${planned.noun}/${planned.id}`) ?? []) : planned;
      const refused = after.begin(thing) ? staleness(thing, world.get(byName(thing.noun), thing.id)) : twice(thing);
      if (refused !== null) return refused;
      thingCount++;
    }
    for (const event of there.row.events) after.add(event);
    eventCount += there.row.events.length;
    entries.push(there.index);
  }
  if (thingCount !== things)
    return reject("conflict", `restoration ${id} says ${things} things and brings ${thingCount}`, "begin another");
  const refused = checkAll(registry, world, after);
  if (refused !== null) return refused;
  return { events: [events.RestoreApplied.of(id, { things, events: eventCount, entries })], answer: { things, appliedAt: null } };
}

/**
 * With `overrides`, for a thing that has changed since the plan: gives it the version of its current row if its staged events still hold,
 * that is, if its codec would make the same events from that row. A field that they do not set keeps what was written, as if that write had
 * come after the restore.
 */
function overridden(registry: Registry, world: World, thing: ChangingThing, staged: readonly DomainEvent[]): ChangingThing {
  const stored = world.get(byName(thing.noun), thing.id);
  const codec = registry.noun(thing.noun)?.backup;
  if (codec === undefined || staleness(thing, stored) === null) return thing;
  const current = { ...thing, ...positionOf(world, thing) };
  const after = new PlannedWorld(registry, world);
  if (staged.length === 0) return current;
  after.begin(current);
  for (const event of staged) after.add(event);
  try {
    // The desired state is not stored, so it is read from the row that the staged events would leave.
    const left = after.get(thing.noun, thing.id);
    const made = (stored ?? left) && codec.restore(thing.id, stored?.row, left && codec.wanted(left.row), world);
    const written = typeof made === "object" ? made : [];
    return jsonEqual(written, staged) ? current : thing;
  } catch {
    // `evolve` throws on an event that the row can no longer take.
    return thing;
  }
}

/** A thing may be in a restoration only once, because each plan for it starts from its current row. */
const twice = ({ noun, id }: ChangingThing): Rejection => reject("invalid", `${noun} ${id} is restored twice`, "begin another");

/** The first noun whose rules do not allow what would be left; null when all do. */
export function checkAll(registry: Registry, before: World, after: PlannedWorld): Rejection | null {
  for (const { name, backup } of registry.nouns) {
    const changed = after.changed(name);
    const refused = changed.size === 0 ? null : (backup?.check?.(before, after, changed) ?? null);
    if (refused !== null) return refused;
  }
  return null;
}

function requireRestoration(world: World, id: string): Stored<RestorationRow> | Rejection {
  return world.get(restorations, id) ?? reject("not_found", `there is no restoration ${id}`, "begin one");
}

function requireStaging(world: World, id: string): Stored<RestorationRow> | Rejection {
  const stored = requireRestoration(world, id);
  if ("rejected" in stored || stored.row.state === "staging") return stored;
  if (stored.row.state === "dropped") return wasDropped(id);
  return reject("conflict", `restoration ${id} is applied already`, "nothing is left to do");
}

const wasDropped = (id: string): Rejection =>
  reject(
    "conflict",
    `restoration ${id} was dropped: another one has begun, the feature level has risen, or it was given up`,
    "begin another one",
  );

/** `registry`: of the nouns that are restored. */
export const restorationRules = (registry: Registry): readonly CommandType[] => [
  commands.BeginRestore.decidedBy(decideBegin),
  commands.ApplyRestore.decidedBy((world, command) => decideApply(registry, world, command)),
  commands.DropRestore.decidedBy(decideDrop),
];

export const restorationPartRules = (registry: Registry): readonly CommandType[] => [
  commands.StageRestorePart.decidedBy((world, command) => decideStage(registry, world, command)),
];
