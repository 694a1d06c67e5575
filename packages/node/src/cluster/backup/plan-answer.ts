/**
 * Computes the differences between backups, or between a backup and the current state, and puts them and restore plans into the API's form:
 * counts, the first things field by field, and a digest over all of it.
 * A thing's `wanted` part is its desired state, which is what a restore brings back. Functions "in turns" pause now and then, so that the
 * member's event loop keeps running.
 */
import { createHash } from "node:crypto";
import type * as shapes from "@aether/core/internal/cluster/backup-job/shapes";
import { diffFields, type Chosen, type KeptThing, type PlannedThing } from "@aether/core/internal/cluster/backup-format/plan";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { jsonEqual } from "@aether/core/internal/kernel/json";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { byText, sortSteps } from "@aether/core/internal/kernel/sort-steps";
import { withRestoreSource } from "@aether/core/internal/kernel/restore-command";
import type { World } from "@aether/core/internal/kernel/world";
import type { RestoreSource } from "@aether/core/internal/cluster/restoration/state";
import { nameManySubjects } from "@aether/core/internal/monitoring/finding/named-finding";
import type { ThingChange } from "@aether/store/internal/backup/types";
import { readTurns } from "@aether/store/internal/turns";
import type { FrozenState } from "@aether/store/internal/types";

/** The part of a restore plan that is shown, without the events that carry it out. `kept` are things that the restore leaves alone. */
export interface ShownPlan {
  readonly things: readonly Pick<PlannedThing, "noun" | "id" | "kind" | "fields">[];
  readonly kept: readonly KeptThing[];
  readonly unchanged: number;
}

/** The differences from a commit's things to the desired state in `state`, which must be frozen while it is read. */
export async function differencesToState(
  registry: Registry,
  state: Pick<FrozenState, "rows">,
  before: AsyncIterable<WantedThing>,
  chosen: Chosen,
): Promise<ShownPlan> {
  const was = new Map<string, WantedThing>();
  for await (const thing of before) if (chosen(thing.noun, thing.id)) was.set(`${thing.noun}/${thing.id}`, thing);
  const things: ShownPlan["things"][number][] = [];
  let unchanged = 0;
  for await (const rows of state.rows()) {
    for (const { noun, stored } of rows) {
      if (readTurns.due) await readTurns.next();
      const { id } = stored;
      const codec = registry.noun(noun)?.backup;
      if (codec === undefined || !chosen(noun, id)) continue;
      const from = was.get(`${noun}/${id}`)?.wanted;
      was.delete(`${noun}/${id}`);
      const to = codec.wanted(stored.row);
      if (from !== undefined && jsonEqual(from, to)) unchanged++;
      else things.push({ noun, id, kind: from === undefined ? "created" : "changed", fields: diffFields(from, to, "") });
    }
  }
  // What is left of the commit's things does not exist any more.
  for (const { noun, id, wanted } of was.values()) {
    if (readTurns.due) await readTurns.next();
    things.push({ noun, id, kind: "removed", fields: diffFields(wanted, undefined, "") });
  }
  return { things: await orderInTurns(registry, things), kept: [], unchanged };
}

/** The differences between two commits. Things that are the same in both are not read, so `unchanged` is 0. */
export async function planOfChanges(registry: Registry, changes: AsyncIterable<ThingChange>, chosen: Chosen): Promise<ShownPlan> {
  const things: ShownPlan["things"][number][] = [];
  for await (const { noun, id, kind, from, to } of changes)
    if (chosen(noun, id)) things.push({ noun, id, kind, fields: diffFields(from, to, "") });
  return { things: await orderInTurns(registry, things), kept: [], unchanged: 0 };
}

interface Named {
  readonly noun: string;
  readonly id: string;
}

/** Nouns in the registry's order, things by id: as plans have them. */
function planOrder(registry: Registry): (a: Named, b: Named) => number {
  const places = new Map(registry.nouns.map(({ name }, place) => [name, place]));
  const place = (noun: string): number => places.get(noun) ?? places.size;
  return (a, b) => place(a.noun) - place(b.noun) || byText(a.id, b.id);
}

/** Sorts in slices of time, so that a member's event loop keeps running. */
export const orderInTurns = <T extends Named>(registry: Registry, things: readonly T[]): Promise<T[]> =>
  readTurns.run(sortSteps<T>(things, planOrder(registry)));

export function planSummary(
  world: World,
  plan: ShownPlan,
  { from, to, limit }: { readonly from: string; readonly to: string; readonly limit: number },
): Omit<typeof shapes.BackupPlan.Type, "index" | "digest"> {
  const identify = identifyThings(world);
  const count = (kind: string): number => plan.things.filter((thing) => thing.kind === kind).length;
  return {
    from,
    to,
    created: count("created"),
    changed: count("changed"),
    removed: count("removed"),
    unchanged: plan.unchanged,
    kept: plan.kept,
    things: plan.things
      .slice(0, limit)
      .map(({ noun, id, kind, fields }) => ({ ...identify(noun, id), kind, fields: fields.map(shown) })),
    truncated: plan.things.length > limit,
  };
}

export function showKept(world: World, { kept }: ShownPlan, source: RestoreSource): (typeof shapes.BackupPlan.Type)["kept"] {
  const identify = identifyThings(world);
  return kept.map(({ noun, id, why }) => ({ ...identify(noun, id), why: withRestoreSource(why, source) }));
}

function identifyThings(world: World) {
  const nameOf = nameManySubjects(world);
  return (noun: string, id: string) => {
    const name = nameOf(noun, id);
    return { noun, id, ...(name !== id && { name }) };
  };
}

export const digestInTurns = (plan: ShownPlan): Promise<string> => readTurns.run(digestSteps(plan));

/** Yields before each thing, so that the caller can pause. */
function* digestSteps({ things, kept }: ShownPlan): Generator<void, string, undefined> {
  const sum = createHash("sha256");
  for (const { noun, id, kind, fields } of things) {
    yield;
    sum.update(canonicalJson({ noun, id, kind, fields }));
  }
  for (const one of kept) sum.update(canonicalJson({ ...one, why: inReleasedSpelling(one.why) }));
  return sum.digest("hex");
}

/** During an upgrade, a member of one release may make the plan that a leader of another applies. Both must get the same digest. */
const inReleasedSpelling = (why: string): string => why.replace(" scale --members N ", " scale --nodes N ");

/** JSON has no undefined: a side that is not there is left out. */
const shown = ({ field, from, to }: PlannedThing["fields"][number]) => ({
  field,
  ...(from === undefined ? {} : { from }),
  ...(to === undefined ? {} : { to }),
});
