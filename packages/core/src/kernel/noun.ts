/** What a noun declares: its events and commands, how its rows evolve, and its part in views, alerts, backups and the API. */
import type * as Schema from "effect/Schema";
import type { CommandType, Rejection } from "./command.ts";
import type { Condition } from "./condition.ts";
import type { Controller } from "./controller.ts";
import type { DomainEvent, EventContext, FieldSummary } from "./event.ts";
import type { Profile } from "./labels.ts";
import { hasPrivateFields } from "./private-fields.ts";
import type { RouteGroup } from "./route.ts";
import type { NounView } from "./view.ts";
import type { Table, World } from "./world.ts";

/**
 * One event type in its current version. `upcast[n]` turns a payload of version n into version n+1; every version
 * ever written stays decodable, and its golden bytes stay in fixtures/events/.
 */
export interface EventType {
  readonly type: string;
  readonly v: number;
  /** Feature level from which it may be written. */
  readonly level: number;
  readonly upcast: Readonly<Record<number, (old: DomainEvent) => DomainEvent>>;
  readonly fields?: readonly FieldSummary[];
  readonly formerly?: string | undefined;
  /** The Schema of the fields beside `type`, `v` and `id`. Without it viewers see none of them. */
  readonly payload?: () => Schema.Top;
  /** Parses a current-version event read from outside (an import, a test); the log's own bytes are trusted. */
  readonly parse: (input: unknown) => DomainEvent;
}

/** By noun and id: what the backup wants of the things that take part in a restore. It comes from outside. */
export type RestoreGoals = ReadonlyMap<string, ReadonlyMap<string, unknown>>;

/** Which things take part in a restore, and which of those it leaves as they are, because no backup holds them or its plan keeps them. */
export interface RestoreReach {
  readonly isChosen: (noun: string, id: string) => boolean;
  readonly isKept: (noun: string, id: string) => boolean;
}

/** What no restore changes of a thing. `goal` is the backup's state with that part as it is now. Each reason ends with a command. */
export interface KeptPart {
  readonly goal: unknown;
  readonly reasons: readonly string[];
}

/** How a noun's things go into a backup and come back. What is wanted of a thing is restored; what was seen of it is not. */
export interface BackupCodec<R = unknown> {
  /** Where its files are, e.g. "settings". */
  readonly folder: string;
  /** Its things describe this cluster's own machines or identity: a new cluster made from the backup does not take them over. */
  readonly boundToCluster?: true;
  /**
   * The node that the thing belongs to, if any. The thing is then restored only for the host that the node had in the backup.
   * `wanted` comes from outside, and is undefined if the backup lacks the thing.
   */
  readonly nodeOf?: (id: string, wanted: unknown) => string | undefined;
  /** Version of the form that {@link wanted} has, from 1. */
  readonly v: number;
  /** `upcast[n]` turns what was wanted in form n into form n+1: backups of every earlier form can be restored. */
  readonly upcast: Readonly<Record<number, (old: unknown) => unknown>>;
  /** JSON; the same for rows that want the same. */
  readonly wanted: (row: R) => unknown;
  /** All else of the row, as JSON. None for a noun whose rows hold nothing but what is wanted. It is never restored. */
  readonly observed?: (row: R) => unknown;
  /** Rebuilds the whole row from the results of {@link wanted} and {@link observed}, in the current form. `observed` may be undefined. */
  readonly row: (wanted: unknown, observed: unknown) => R;
  /**
   * The events that change the thing from its row `now` to `wanted`. An undefined `now` means that the thing does not exist, an undefined
   * `wanted` that it should not. A string says why the thing stays as it is. `wanted` comes from outside and may be anything: if it is no
   * valid state of this noun, return such a string.
   */
  readonly restore: (id: string, now: R | undefined, wanted: unknown, world?: World) => readonly DomainEvent[] | string;
  /** Why a plan leaves the thing alone for the sake of another thing, or null. `isChosen` says which things take part in the restore. */
  readonly explainKept?: (
    world: World,
    id: string,
    isChosen: (noun: string, id: string) => boolean,
    goals: RestoreGoals,
  ) => string | null;
  /** Why a plan leaves the thing alone for the sake of things that stay, or null. It is asked after all other things are planned. */
  readonly explainNeeded?: (world: World, id: string, wanted: unknown, reach: RestoreReach) => string | null;
  /** Asked of a thing that both the cluster and the backup have. `wanted` comes from outside. */
  readonly findKeptPart?: (world: World, thing: { readonly id: string; readonly row: R }, wanted: unknown) => KeptPart;
  /** Whether a plan treats the thing as one that the backup lacks, for the sake of other things. */
  readonly countsAsLacking?: (world: World, id: string, goals: RestoreGoals) => boolean;
  /** Why things of this noun need the node to keep its pool, class and labels, and not to get the `restored` ones. Null if they do not. */
  readonly explainKeptProfile?: (world: World, node: string, restored: Profile, goals: RestoreGoals) => string | null;
  /** Whether a change of the thing is under way that its row does not show yet. Then {@link restore} is asked also if the row is as wanted. */
  readonly isChanging?: (world: World, id: string) => boolean;
  /** The feature level that a wanted state needs, where it has fields that are newer than their events. Asked after {@link restore} has taken it. */
  readonly level?: (wanted: unknown) => number;
  /** Why the noun's rules do not allow what a restore would leave when all of it is done; null when they do. `changed`: ids of this noun. */
  readonly check?: (before: World, after: World, changed: ReadonlySet<string>) => Rejection | null;
}

/** What backups record of a noun without a codec. It is never restored, and causes no backup. */
export interface BackupFacts<R = unknown> {
  /** Below `observed/`. */
  readonly folder: string;
  /** JSON; undefined leaves the thing out. */
  readonly of: (row: R) => unknown;
}

/** A noun is a folder in a domain, and one entry in that domain's nouns.ts. */
export interface Noun<R = unknown> extends Table<R> {
  readonly events: readonly EventType[];
  readonly commands: readonly CommandType[];
  /** Returns the next row, or undefined when the thing is gone. Pure, total over its events, throws on a foreign type. */
  readonly evolve: (row: R | undefined, event: DomainEvent, context: EventContext) => R | undefined;
  /**
   * Lets one stored event stand for several. The store evolves the returned events after it, in order and within the same entry, but the
   * log does not hold them. Most events return none. They are taken one at a time, so each is made on the world that the earlier ones have
   * left, and they are not expanded again. It must give the same on every member, so it reads only rows and the event.
   */
  readonly expand?: (event: DomainEvent, world: World) => Iterable<DomainEvent>;
  /** What agents get of its things. */
  readonly view?: NounView<R>;
  /** For a noun whose `view` goes to single agents: what all agents get of its things besides, in `broadcast` frames. */
  readonly broadcast?: Pick<NounView<R>, "render"> & {
    /** While it is true, none of them is sent. It is asked after every entry, so it must be cheap. */
    readonly isWithheld?: (world: World) => boolean;
  };
  /** The leader runs it. */
  readonly controller?: Controller;
  /** What can be wrong with its things; each is an alert rule. */
  readonly conditions?: readonly Condition<R>[];
  /** Without it no backup can restore the noun's things. */
  readonly backup?: BackupCodec<R>;
  readonly facts?: BackupFacts<R>;
  /** Its part of the HTTP API. */
  readonly routes?: readonly RouteGroup[];
}

export const hasPrivateEvents = ({ events }: Noun): boolean =>
  events.some(({ payload }) => payload === undefined || hasPrivateFields(payload()));

/** A noun as its folder declares it: `evolve` and `expand` take the union of its own events. */
interface NounDeclaration<R, D extends TypedEventType, V> extends Omit<
  Noun<R>,
  "events" | "evolve" | "expand" | "view" | "controller"
> {
  readonly controller?: Controller;
  readonly view?: NounView<R, V>;
  readonly events: readonly D[];
  readonly evolve: (row: R | undefined, event: NoInfer<D>["Type"], context: EventContext) => R | undefined;
  readonly expand?: (event: NoInfer<D>["Type"], world: World) => Iterable<DomainEvent>;
}
type TypedEventType = EventType & { readonly Type: DomainEvent };

/**
 * Checks that table, events, `evolve`, view and backup agree in their types, and gives what the registry takes. The cast is safe because
 * the store hands a noun only its own rows and events.
 */
export const defineNoun = <R, D extends TypedEventType, V = unknown>(noun: NounDeclaration<R, D, V>): Noun<R> & Noun =>
  withFormerNames(noun as unknown as Noun) as Noun<R> & Noun;

/** A former name is an event type of its own, so readers of the log see what was written. The noun's functions see today's name only. */
function withFormerNames(noun: Noun): Noun {
  const names = new Map(noun.events.flatMap(({ type, formerly }) => (formerly === undefined ? [] : [[formerly, type]])));
  if (names.size === 0) return noun;
  const renamed = (event: DomainEvent): DomainEvent => ({ ...event, type: names.get(event.type) ?? event.type });
  const { evolve, expand } = noun;
  return {
    ...noun,
    events: noun.events.flatMap(underEachName),
    evolve: (row, event, context) => evolve(row, renamed(event), context),
    ...(expand && { expand: (event, world) => expand(renamed(event), world) }),
  };
}

function underEachName(event: EventType): readonly EventType[] {
  const { formerly, ...rest } = event;
  return formerly === undefined ? [event] : [event, { ...rest, type: formerly }];
}
