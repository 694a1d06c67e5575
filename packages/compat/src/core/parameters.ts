/** Lets today's functions take what they took up to 0.2.0: a world without indexes, and events of no particular type. */
import type { CommandType } from "@aether/core/internal/kernel/command";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { tableName, type Stored, type Table, type World, type TableName } from "@aether/core/internal/kernel/world";

/** A world of the caller's own, which knows nouns only by name. */
export interface OwnWorld {
  get<R = unknown>(noun: TableName, id: string): Stored<R> | undefined;
  all<R = unknown>(noun: TableName): Iterable<Stored<R>>;
  count(noun: TableName): number;
  storedBytes?(noun: TableName): number;
}

/** Answers indexes by scanning. No noun of 0.2.0 has sums or due times. */
export function asWorld(own: OwnWorld): World {
  if ("by" in own) return own as World;
  const by = <R>(table: Table<R> | string, index: string, key: string): Stored<R>[] => {
    const keysOf = typeof table === "string" ? undefined : table.indexes?.[index];
    if (keysOf === undefined) throw new Error(`${tableName(table)} was given without its index ${index}`);
    const found = [...own.all<R>(tableName(table))].filter(({ row, id }) => keysOf(row, id).includes(key));
    return found.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  };
  return {
    get: (table, id) => own.get(tableName(table), id),
    all: (table) => own.all(tableName(table)),
    count: (table) => own.count(tableName(table)),
    by,
    countBy: (table, index, key) => by(table, index, key).length,
    sumBy: () => ({}),
    due: () => [],
    nextDue: () => null,
    storedBytes: (table) => own.storedBytes?.(tableName(table)) ?? 0,
  };
}

type Holding<P, K extends keyof P> = Omit<P, K> & { readonly [Key in K]: Loose<P[K]> };
/** `P`, or the same with an {@link OwnWorld} as itself, as its `world`, or as its `store.world`. */
export type Loose<P> =
  | P
  | (World extends P
      ? OwnWorld
      : P extends { world: unknown }
        ? Holding<P, "world">
        : P extends { store: unknown }
          ? Holding<P, "store">
          : never);
/** Rules took commands whose `type` was any string. */
type Untyped<P> = P extends { type: string; id: string } ? { [K in keyof P]: K extends "type" ? string : P[K] } : never;
type LooseAll<A> = { [K in keyof A]: Loose<A[K]> | Untyped<A[K]> };

/** What needs no adapting is given back as it is. */
function adapted(given: unknown, isWorld = false): unknown {
  if (typeof given !== "object" || given === null || "countBy" in given) return given;
  if (isWorld || ("get" in given && "all" in given)) return asWorld(given as OwnWorld);
  const field = "world" in given ? "world" : "store";
  const inner = (): unknown => adapted(Reflect.get(given, field), field === "world");
  return inner() === Reflect.get(given, field) ? given : withField(given, field, inner);
}

/** No copy: a store's fields change, and its methods may use private ones. */
export function withField<T extends object>(given: T, field: string, read: () => unknown): T {
  return new Proxy(
    { ...given },
    {
      get: (_, key): unknown => {
        const value: unknown = key === field ? read() : Reflect.get(given, key);
        return typeof value === "function" ? value.bind(given) : value;
      },
    },
  );
}

export const withOwnWorld =
  <A extends unknown[], R>(current: (...args: A) => R) =>
  (...args: LooseAll<A>): R =>
    current(...(args.map((one) => adapted(one)) as A));

export const classWithOwnWorld = <A extends unknown[], R extends object>(current: new (...args: A) => R) =>
  new Proxy(current, {
    construct: (target, args, derived): R =>
      Reflect.construct(
        target,
        args.map((one) => adapted(one)),
        derived,
      ),
  }) as new (...args: LooseAll<A>) => R;

const commandWithOwnWorld = (type: CommandType) => ({ ...type, decide: withOwnWorld(type.decide) });

export const commandsWithOwnWorld = (types: readonly CommandType[]) => types.map(commandWithOwnWorld);

export const givingCommands = (make: (registry: Registry) => readonly CommandType[]) => (registry: Registry) =>
  commandsWithOwnWorld(make(registry));

export function registryWithOwnWorld(current: Registry): Registry {
  const types = current.nouns.flatMap((noun) => noun.commands);
  const wrapped = new Map<unknown, CommandType>(types.map((type) => [type, commandWithOwnWorld(type)]));
  return { ...current, command: (type) => wrapped.get(current.command(type)) };
}

/** Only the type differs. */
export const withAnyEvent = <Row, Rest extends unknown[], R>(evolve: (row: Row, event: never, ...rest: Rest) => R) =>
  evolve as (row: Row, event: DomainEvent, ...rest: Rest) => R;
