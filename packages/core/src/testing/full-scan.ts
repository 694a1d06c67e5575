/** Indexes and due times by reading every row: the reference for the kernel's, with which it shares no code. */
import { tableName, byName, type Due, type Stored, type Sums, type Table, type World } from "../kernel/world.ts";

function order(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** `rows` are asked by the noun's name only, so they may be those of a release that knows no tables. */
export function scanningWorld(rows: Pick<World, "get" | "all" | "count">, tables: readonly Table[]): World {
  const by = <R>(table: Table<R> | string, index: string, key: string): readonly Stored<R>[] => {
    const noun = tableName(table);
    const keysOf = tables.find(({ name }) => name === noun)?.indexes?.[index];
    if (keysOf === undefined) throw new Error(`noun ${noun} has no index ${index}`);
    return [...rows.all<R>(byName(noun))]
      .filter(({ id, row }) => keysOf(row, id).includes(key))
      .toSorted((a, b) => order(a.id, b.id));
  };
  const timed = (): readonly Due[] =>
    tables
      .flatMap(({ name: noun, due }) =>
        due ? [...rows.all(byName(noun))].map(({ id, row }) => ({ noun, id, at: due(row) })) : [],
      )
      .filter((due): due is Due => due.at !== null)
      .toSorted((a, b) => a.at - b.at || order(a.noun, b.noun) || order(a.id, b.id));
  return {
    get: (table, id) => rows.get(byName(tableName(table)), id),
    all: (table) => rows.all(byName(tableName(table))),
    count: (table) => rows.count(byName(tableName(table))),
    by,
    countBy: (table, index, key) => by(table, index, key).length,
    sumBy: (table, index, key) => {
      const sumsOf = tables.find(({ name }) => name === tableName(table))?.sums?.[index];
      const sums: Record<string, number> = {};
      if (sumsOf === undefined) return sums;
      for (const { row } of by(table, index, key))
        for (const [name, value] of Object.entries(sumsOf(row))) sums[name] = (sums[name] ?? 0) + value;
      return sums;
    },
    due: (now, limit = Infinity) => timed().filter(({ at }, place) => at <= now && place < limit),
    nextDue: (after = -Infinity) => timed().find(({ at }) => at > after)?.at ?? null,
  };
}

/** Compares worlds with a full scan. Each method returns the first difference, or null. */
export class ScanComparison {
  readonly #tables: readonly Table[];
  /** By "noun/index", every key seen so far: a row may be left behind under a key that no row has any more. */
  readonly #keys = new Map<string, Set<string>>();

  constructor(tables: readonly Table[]) {
    this.#tables = tables;
  }

  indexes(world: World): string | null {
    for (const { name, indexes = {} } of this.#tables) {
      for (const [index, keysOf] of Object.entries(indexes)) {
        const keys = this.#keys.get(`${name}/${index}`) ?? new Set();
        this.#keys.set(`${name}/${index}`, keys);
        const found = new Map<string, Stored[]>();
        for (const stored of world.all(byName(name)))
          for (const key of new Set(keysOf(stored.row, stored.id))) {
            keys.add(key);
            if (!found.has(key)) found.set(key, []);
            found.get(key)?.push(stored);
          }
        for (const key of keys) {
          const rows = found.get(key) ?? [];
          if (rows.length === 0 && isEmpty(world, name, index, key)) continue;
          const ask = (of: World) => [
            of.countBy(byName(name), index, key),
            of.by(byName(name), index, key).map(versionOf),
            ...sumsText(of.sumBy(byName(name), index, key)),
          ];
          const difference = this.#compare(world, `${name} by ${index} "${key}"`, ask, () => rows);
          if (difference !== null) return difference;
        }
      }
    }
    return null;
  }

  dueTimes(world: World): string | null {
    const all = world.due(Infinity);
    const middle = all[all.length >> 1]?.at ?? 0;
    return (
      this.#compare(world, "all due times", (of) => [of.nextDue(), of.due(Infinity)]) ??
      this.#compare(world, `due at ${middle}`, (of) => [of.nextDue(middle), of.due(middle), of.due(middle, 2)])
    );
  }

  /** `only`: the rows that one scan has found for the question. A scan for each key would take quadratic time. */
  #compare(world: World, question: string, ask: (of: World) => unknown, only?: () => readonly Stored[]): string | null {
    const rows = only === undefined ? world : ({ all: only } as unknown as World);
    const kept = JSON.stringify(ask(world));
    const scanned = JSON.stringify(ask(scanningWorld(rows, this.#tables)));
    return kept === scanned ? null : `${question}: ${kept}, a full scan finds ${scanned}`;
  }
}

const isEmpty = (world: World, noun: string, index: string, key: string): boolean =>
  world.countBy(byName(noun), index, key) === 0 &&
  world.by(byName(noun), index, key).length === 0 &&
  Object.values(world.sumBy(byName(noun), index, key)).every((sum) => sum === 0);

const versionOf = (stored: Stored | undefined): string =>
  stored ? `${stored.id} v${stored.version} at ${stored.index}` : "no row";

const sumsText = (sums: Sums): readonly string[] =>
  Object.entries(sums)
    .flatMap(([name, sum]) => (sum === 0 ? [] : `${name} ${sum}`))
    .toSorted();
