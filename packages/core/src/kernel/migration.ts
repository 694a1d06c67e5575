/** How stored data comes to today's form. The steps themselves are listed in old-data/migrations.ts. */
import type { DomainEvent } from "./event.ts";
import { rewoundRows } from "./time-rewind.ts";
import { byName, type Stored, type Table, type World } from "./world.ts";

export const raiseEventType = "FeatureLevelRaised";

/** One step, for the things of one noun. Its functions are pure, and return their argument if it has nothing to change. */
export interface Migration<R = unknown> {
  /** The first feature level whose data needs no such step. */
  readonly level: number;
  readonly noun: string;
  /**
   * Runs on each row while the entry that raises the cluster to `level` is applied, and so at the same index on every member. It may read
   * other nouns that backups hold. Once released it must never change, because logs are replayed.
   */
  row?(row: R, world: World): R;
  /**
   * Runs on what a backup of a lower level wants of a thing. `wanted` comes from outside and may be anything. The result may be restored
   * into a cluster that has not reached `level` yet.
   */
  wanted?(wanted: unknown, backupLevel: number): unknown;
}

export interface RewrittenRow {
  readonly noun: string;
  readonly stored: Stored;
}

/** What is needed of the registry, which imports this file. */
interface Registry {
  readonly nouns: readonly Table<never>[];
  readonly migrations?: readonly Migration[];
}

interface Raise {
  readonly from: number;
  readonly level: number;
}

/** The rows that an event changes besides its own, as they are afterwards. The caller writes each one before it takes the next. */
export function rewrittenRows(event: DomainEvent, world: World, registry: Registry): Iterable<RewrittenRow> {
  if (event.type === raiseEventType) return migratedRows(event as DomainEvent & Raise, world, registry);
  return rewoundRows(event, world, registry.nouns);
}

/** They keep their `version`, `index` and `at`, which are those of the thing's own last event. */
export function* migratedRows({ from, level }: Raise, world: World, { migrations = [] }: Registry): Iterable<RewrittenRow> {
  for (const step of migrations) {
    if (step.row === undefined || step.level <= from || step.level > level) continue;
    const changed: Stored[] = [];
    for (const stored of world.all(byName(step.noun))) {
      const row = step.row(stored.row, world);
      if (row !== stored.row) changed.push({ ...stored, row });
    }
    for (const stored of changed) yield { noun: step.noun, stored };
  }
}

export function migrateWanted({ migrations = [] }: Registry, noun: string, wanted: unknown, backupLevel: number): unknown {
  let current = wanted;
  for (const step of migrations)
    if (step.noun === noun && step.wanted !== undefined && backupLevel < step.level) current = step.wanted(current, backupLevel);
  return current;
}
