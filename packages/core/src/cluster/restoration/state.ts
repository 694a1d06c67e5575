/**
 * A restoration: a plan of changes that is brought into the log part by part, and then made to count by one entry. What is staged is
 * in rows, so that every member has it, and has no effect.
 */
import { foreignEvent, type DomainEvent, type EventContext } from "../../kernel/event.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { RestoreDropped, RestorePartDropped, type RestorationEvent, type RestorationPartEvent } from "./events.ts";
import type { ChangingThing } from "./planned-world.ts";

/** Where the restored state comes from: the commit of a backup, if it is one, and the log position that it is of. */
export interface RestoreSource {
  readonly commit: string | null;
  /** Index of the log that the restored state is of; of the cluster that was backed up. */
  readonly index: number;
  /** Unix milliseconds. */
  readonly at: number;
}

export interface RestorationRow {
  readonly state: "staging" | "applied" | "dropped";
  readonly source: RestoreSource;
  /** Things that change. */
  readonly things: number;
  /** Parts that it is brought in, numbered from 1. */
  readonly parts: number;
  /** Numbers of the parts whose rows are there, in the order they came; none once it has ended. */
  readonly staged: readonly number[];
  /** Indexes of the entries that staged the parts, by their numbers; empty unless it is applied. */
  readonly entries: readonly number[];
  /** Index of the entry from which on it counts. */
  readonly appliedAt: number | null;
}

export const restorations: Table<RestorationRow> = { name: "restoration" };

/** Id "<restoration>/<number>". */
export interface RestorationPartRow {
  /** The things to change. The restoration is refused if one has changed since the plan, unless it `overrides`. */
  readonly things: readonly ChangingThing[];
  /** What happens to them, in this order, once the restoration is applied. They are stored as staged, and not upcast. */
  readonly events: readonly DomainEvent[];
}

export const restorationParts: Table<RestorationPartRow> = { name: "restoration-part" };

export const partId = (restoration: string, part: number): string => `${restoration}/${part}`;

/** The restoration and the number of a part. */
export function partOf(id: string): { readonly restoration: string; readonly part: number } {
  const cut = id.lastIndexOf("/");
  return { restoration: id.slice(0, cut), part: Number(id.slice(cut + 1)) };
}

export const dropEvents = ({ id, row }: Stored<RestorationRow>): DomainEvent[] => [
  ...row.staged.map((part) => RestorePartDropped.of(partId(id, part), {})),
  RestoreDropped.of(id, {}),
];

/** There is at most one, because each restoration that begins drops the one before. */
export const dropStagedRestorations = (world: World): DomainEvent[] =>
  [...world.all(restorations)].filter(({ row }) => row.state === "staging").flatMap(dropEvents);

/** Throws on an event that cannot happen to the row: decide must not have made it. */
export function evolveRestoration(
  row: RestorationRow | undefined,
  event: RestorationEvent,
  context: EventContext,
): RestorationRow | undefined {
  if (event.type === "RestoreBegun") {
    if (row !== undefined) throw new Error(`restoration ${event.id} begins twice`);
    const { source, things, parts } = event;
    return { state: "staging", source, things, parts, staged: [], entries: [], appliedAt: null };
  }
  if (row === undefined) throw new Error(`${event.type} of restoration ${event.id}, which does not exist`);
  if (event.type === "RestoreForgotten") return undefined;
  if (row.state !== "staging") throw new Error(`${event.type} of restoration ${event.id}, which is ${row.state}`);
  switch (event.type) {
    case "RestorePartAdded":
      return { ...row, staged: [...row.staged, event.part] };
    case "RestoreApplied":
      return { ...row, state: "applied", staged: [], entries: event.entries, appliedAt: context.index };
    case "RestoreDropped":
      return { ...row, state: "dropped", staged: [] };
    default:
      throw foreignEvent("restoration", event);
  }
}

/** Throws as {@link evolveRestoration} does. */
export function evolveRestorationPart(
  row: RestorationPartRow | undefined,
  event: RestorationPartEvent,
): RestorationPartRow | undefined {
  if ((row === undefined) !== (event.type === "RestorePartStaged"))
    throw new Error(`${event.type} of part ${event.id}, which is ${row === undefined ? "not there" : "there"}`);
  if (event.type === "RestorePartDropped") return undefined;
  if (event.type !== "RestorePartStaged") throw foreignEvent("restoration-part", event);
  const { things, events } = event;
  return { things, events };
}
