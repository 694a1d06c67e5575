/** What agents get of a noun, and how they report back. The rules are in docs/internals/cluster.md. */
import type { ViewKey } from "./view-key.ts";
import type { World } from "./world.ts";

/**
 * Orders an agent's views: a higher epoch voids the orders of a lower one. The generation rises when a cluster continues under another id,
 * where log indexes start again.
 */
export interface Epoch {
  readonly generation: number;
  readonly index: number;
}

/** Orders the receipts of one agent. `sequence` grows within a boot. */
export interface Stamp {
  readonly epoch: Epoch;
  readonly boot: string;
  readonly sequence: number;
}

/** A noun whose ids are the names of agents, and its index of the keys that each of them watches. */
export interface Watchers {
  readonly noun: string;
  readonly index: string;
}

export interface NounView<R = unknown, V = unknown> {
  /** What the agent reads the things by. */
  readonly key: ViewKey<V>;
  /**
   * Who gets a thing: every agent, the agent whose name is its id, those that an index of the noun names, or those with a row in another noun.
   * With `watchedBy`, the index gives keys and no names. The thing then goes to each agent whose own row in that noun has one of them.
   */
  readonly to: "all" | "self" | { readonly index: string; readonly watchedBy?: Watchers } | { readonly agentsIn: string };
  /** For many things that go to "all" and have neither `needs` nor receipts: they travel in `broadcast` frames, beside the view. */
  readonly broadcast?: true;
  /** The feature level that an agent needs for this row. An older agent gets only the thing's name. Default: any level. */
  needs?(row: R): number;
  /**
   * JSON for an agent of this level, without secrets. Undefined: the thing is in no view. It is rendered again only when its own row
   * changes, so of other rows it may read only what stays the same for a session.
   */
  render(row: R, level: number, world: World, id?: string): NoInfer<V> | undefined;
  /** A noun that `render` may read freely: all things are rendered again when one of its rows changes. Only for a noun with few things. */
  readonly follows?: string;
  /** A noun of which `render` may read the row with the thing's `id`: the thing is rendered again when that row changes. */
  readonly followsById?: string;
  /** A noun of which `render` may read some rows: when one of them changes, the things that `listIds` gives for its id are rendered again. */
  readonly followsRelated?: { readonly noun: string; readonly listIds: (world: World, id: string) => readonly string[] };
  /** Type of the command `{id, stamp, state}` that records a receipt. The agent is its actor. */
  readonly receipt?: string;
  /** The rule of `RecordReceipts` knows that command, so such receipts of one frame can share an entry. */
  readonly sharesEntry?: true;
}

/** Negative when `a` is older. */
export const compareEpochs = (a: Epoch, b: Epoch): number => a.generation - b.generation || a.index - b.index;

/**
 * Whether a receipt is newer. Boot ids have no order, so a receipt of another boot needs a higher epoch, which only the running boot can
 * get.
 */
export function isNewer(stamp: Stamp, than: Stamp | undefined): boolean {
  if (than === undefined) return true;
  const order = compareEpochs(stamp.epoch, than.epoch);
  return order > 0 || (order === 0 && stamp.boot === than.boot && stamp.sequence > than.sequence);
}
