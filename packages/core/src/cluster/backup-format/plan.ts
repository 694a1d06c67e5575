/**
 * Plans a restore: compares a backup's things with the current world. The plan is shown to a person, and then written as events. A noun's
 * `backup` is its codec, which extracts the desired state (`wanted`) from a row and makes the events that restore it.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import { isRecord, jsonEqual } from "../../kernel/json.ts";
import type { BackupCodec, KeptPart, RestoreGoals } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import { byText, sortSteps } from "../../kernel/sort-steps.ts";
import { byName, type World } from "../../kernel/world.ts";
import { agents } from "../agent/state.ts";
import { explainKeptNode, findKeptProfile, isSameHost, listNeedsOfNode, type BackedUpAgent } from "./node-things.ts";
import type { WantedThing } from "./thing-files.ts";

export interface FieldChange {
  /** The dotted path of the field in the thing's desired state; empty for the whole state. */
  readonly field: string;
  readonly from: unknown;
  readonly to: unknown;
}

export interface PlannedThing {
  readonly noun: string;
  readonly id: string;
  readonly kind: "created" | "changed" | "removed";
  readonly fields: readonly FieldChange[];
  /** What the backup says; undefined for what is removed. */
  readonly wanted: unknown;
  readonly events: readonly DomainEvent[];
  /** The version and index of the row that the plan was made from. Both are 0 if there was none. */
  readonly version: number;
  readonly index: number;
}

export interface KeptThing {
  readonly noun: string;
  readonly id: string;
  /** Why it stays as it is though the backup says something else. */
  readonly why: string;
}

export interface Plan {
  readonly things: readonly PlannedThing[];
  readonly kept: readonly KeptThing[];
  readonly unchanged: number;
}

/** Whether a thing takes part, for `--only`. */
export type Chosen = (noun: string, id: string) => boolean;

/** What the plan of one thing must know of the others. */
interface WholeRestore {
  readonly chosen: Chosen;
  readonly goals: RestoreGoals;
  readonly backedUpAgents: ReadonlyMap<string, BackedUpAgent>;
  /** For NOUN/ID, a node that the restore keeps and that relies on this thing. */
  readonly neededBy: ReadonlyMap<string, string>;
}

/** Things looked at in one step of {@link planSteps}: some milliseconds. */
const stepThings = 512;

/**
 * {@link planRestore} in steps, between which the world may change. Each thing is planned from its row at that moment, and its plan names
 * the row's version. `due` ends a step early, for things that are large.
 */
export function* planSteps(
  registry: Registry,
  world: World,
  wanted: Iterable<WantedThing>,
  chosen: Chosen,
  due: () => boolean = () => false,
): Generator<void, Plan, undefined> {
  const goals = new Map<string, Map<string, unknown>>();
  const backedUpAgents = new Map<string, BackedUpAgent>();
  let examined = 0;
  for (const { noun, id, wanted: goal } of wanted) {
    if (++examined % stepThings === 0 || due()) yield;
    if (noun === agents.name) backedUpAgents.set(id, { wanted: goal, isChosen: chosen(noun, id) });
    if (!chosen(noun, id)) continue;
    const ofNoun = goals.get(noun) ?? new Map<string, unknown>();
    goals.set(noun, ofNoun.set(id, goal));
  }
  const neededBy = new Map<string, string>();
  const kept: KeptThing[] = [];
  for (const agent of world.by(agents, "standing", "active").toSorted((a, b) => byText(a.id, b.id))) {
    if (++examined % stepThings === 0 || due()) yield;
    const { id, row } = agent;
    if (!chosen(agents.name, id)) continue;
    if (isSameHost(row, backedUpAgents.get(id))) {
      const keptProfile = findKeptProfile(registry, world, agent, goals);
      if (keptProfile === null) continue;
      goals.get(agents.name)?.set(id, keptProfile.goal);
      kept.push({ noun: agents.name, id, why: keptProfile.why });
    }
    for (const need of listNeedsOfNode(world, row)) neededBy.set(need, id);
  }
  const things: PlannedThing[] = [];
  const keptParts: KeptThing[] = [];
  let unchanged = 0;
  for (const { name, backup } of registry.nouns) {
    if (backup === undefined) continue;
    const ofNoun = goals.get(name) ?? new Map<string, unknown>();
    const ids = new Set(ofNoun.keys());
    for (const { id } of world.all(byName(name))) {
      if (++examined % stepThings === 0 || due()) yield;
      if (chosen(name, id)) ids.add(id);
    }
    for (const id of yield* sortSteps([...ids], byText)) {
      if (++examined % stepThings === 0 || due()) yield;
      const backedUp = backup.countsAsLacking?.(world, id, goals) === true ? undefined : ofNoun.get(id);
      const { goal, reasons } = findKeptPart(world, name, backup, id, backedUp);
      keptParts.push(...reasons.map((why) => ({ noun: name, id, why })));
      const planned = planThing(world, name, backup, id, goal, { chosen, goals, backedUpAgents, neededBy });
      if (planned === null) unchanged += Number(reasons.length === 0);
      else if ("why" in planned) kept.push(planned);
      else things.push(planned);
    }
  }
  const plan = yield* keepNeeded(registry, world, { things, kept, unchanged }, chosen, due);
  return { ...plan, kept: [...plan.kept, ...keptParts] };
}

function findKeptPart(world: World, noun: string, backup: BackupCodec, id: string, wanted: unknown): KeptPart {
  const stored = backup.findKeptPart && wanted !== undefined ? world.get(byName(noun), id) : undefined;
  return (stored && backup.findKeptPart?.(world, stored, wanted)) ?? { goal: wanted, reasons: [] };
}

/** Takes those things out of the plan on which something relies that stays as it is. */
function* keepNeeded(registry: Registry, world: World, plan: Plan, isChosen: Chosen, due: () => boolean): Generator<void, Plan> {
  const keptIds = new Set(plan.kept.map(({ noun, id }) => `${noun}/${id}`));
  const isKept = (noun: string, id: string) => registry.noun(noun)?.backup === undefined || keptIds.has(`${noun}/${id}`);
  const things: PlannedThing[] = [];
  const kept = [...plan.kept];
  for (const [index, thing] of plan.things.entries()) {
    if ((index + 1) % stepThings === 0 || due()) yield;
    const { noun, id } = thing;
    const why = registry.noun(noun)?.backup?.explainNeeded?.(world, id, thing.wanted, { isChosen, isKept }) ?? null;
    if (why === null) things.push(thing);
    else kept.push({ noun, id, why });
  }
  return { things, kept, unchanged: plan.unchanged };
}

/** Null if nothing has to change. `wanted` is undefined for a thing that the backup lacks. */
function planThing(
  world: World,
  noun: string,
  backup: BackupCodec,
  id: string,
  wanted: unknown,
  { chosen, goals, backedUpAgents, neededBy }: WholeRestore,
): PlannedThing | KeptThing | null {
  const stored = world.get(byName(noun), id);
  const current = stored === undefined ? undefined : backup.wanted(stored.row);
  // A thing may be in the middle of a change that its row does not show yet. Then the codec is asked although the row is as wanted.
  if (same(current, wanted) && backup.isChanging?.(world, id) !== true) return null;
  const events = backup.restore(id, stored?.row, wanted, world);
  if (typeof events === "string") return { noun, id, why: events };
  if (events.length === 0) return null;
  const user = wanted === undefined ? neededBy.get(`${noun}/${id}`) : undefined;
  if (user !== undefined) return { noun, id, why: `${user} uses it, and stays as it is: aether node show ${user}` };
  const node = backup.nodeOf?.(id, wanted);
  const ofNode = node === undefined ? null : explainKeptNode(world, node, backedUpAgents.get(node), wanted);
  const why = ofNode ?? backup.explainKept?.(world, id, chosen, goals) ?? null;
  if (why !== null) return { noun, id, why };
  const kindIfStored = wanted === undefined ? "removed" : "changed";
  const kind = stored === undefined ? "created" : kindIfStored;
  return {
    noun,
    id,
    kind,
    fields: diffFields(current, wanted, ""),
    wanted,
    events,
    version: stored?.version ?? 0,
    index: stored?.index ?? 0,
  };
}

/** Field by field where both sides are objects, else the whole value. */
export function diffFields(from: unknown, to: unknown, at: string): FieldChange[] {
  if (!isRecord(from) || !isRecord(to)) return same(from, to) ? [] : [{ field: at, from, to }];
  const names = [...new Set([...Object.keys(from), ...Object.keys(to)])].toSorted((a, b) => (a < b ? -1 : 1));
  return names.flatMap((name) => diffFields(from[name], to[name], at === "" ? name : `${at}.${name}`));
}

const same = (a: unknown, b: unknown): boolean => (a === undefined || b === undefined ? a === b : jsonEqual(a, b));

/**
 * Parses the patterns of `--only`: `setting/cpu_*`, `node/n1`, or a noun alone. `*` stands for anything within an id, slashes included. One
 * matching pattern is enough, and it may match the name that `nameOf` gives.
 * Throws RangeError on a noun that backups do not have.
 */
export function chosenBy(registry: Registry, patterns: readonly string[], nameOf = (_noun: string, id: string) => id): Chosen {
  if (patterns.length === 0) return () => true;
  const tests = patterns.map((pattern) => {
    const cut = pattern.indexOf("/");
    const noun = cut < 0 ? pattern : pattern.slice(0, cut);
    if (noun !== "*" && registry.noun(noun)?.backup === undefined) throw new RangeError(`there is no ${noun} in backups`);
    const id = cut < 0 ? "*" : pattern.slice(cut + 1);
    const literals = id.split("*").map((part) => RegExp.escape(part));
    const expression = new RegExp(`^${literals.join("[^]*")}$`);
    return { noun, expression };
  });
  return (noun, id) =>
    tests
      .filter((test) => test.noun === "*" || test.noun === noun)
      .some(({ expression }) => expression.test(id) || expression.test(nameOf(noun, id)));
}
