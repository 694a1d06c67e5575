/** A controller: the pure rule by which a noun acts by itself. The leader runs it (docs/internals/controllers.md). */
import type { Command } from "./command.ts";
import type { Due, World } from "./world.ts";

/** Why a controller runs. It names only things of the nouns that the controller watches. */
export interface Wakeup {
  /** Things ("noun/id") that were made, changed or removed since the last pass. Incomplete in a sweep. */
  readonly changed: ReadonlySet<string>;
  /** All rows whose due time has come, earliest first. `at` is cluster time in Unix milliseconds. */
  readonly due: readonly Due[];
  /** Any row may have changed: check all of them. */
  readonly sweep: boolean;
}

export interface Controller {
  readonly name: string;
  /** Names of nouns. */
  readonly watches: readonly string[];
  /** The commands are submitted in order, with the role `member`. If one is refused, the wake-up is repeated later. `now` is cluster time. */
  reconcile(world: World, wakeup: Wakeup, now: number): readonly Command[];
}

/** Ids of the noun's things that changed, sorted. */
export function changedIds({ changed }: Wakeup, noun: string): readonly string[] {
  const prefix = `${noun}/`;
  const ids = new Array<string>();
  for (const thing of changed) if (thing.startsWith(prefix)) ids.push(thing.slice(prefix.length));
  return ids.toSorted();
}
