/**
 * What one log and its base backups can restore, and what of them the retention needs (docs/internals/storage.md).
 * Agents load this file.
 *
 * The chain of pieces falls into runs: a run ends where the next piece forks, begins anew, or is missing. A run that forks has its origin in
 * the earlier run that was live at the time of the fork. A base backup serves a time if it ended by then in the same run, or else if it
 * serves the run's origin at the time of the fork.
 */
import type { ReplayTarget, Span } from "./kinds.ts";
import { listChain, type Piece } from "./pieces.ts";

/** The `database` of a backup. */
export interface BaseBackup {
  /** The newest piece that was stored before the backup began to end. Without one, no log follows the backup. */
  readonly logAfter?: string | undefined;
  readonly endedAt: number;
}

export interface ReplayPlan<Base, P> {
  readonly base: Base;
  /** In the order of the log. They may go past the target. */
  readonly pieces: readonly P[];
  /** The moment that the data will have. */
  readonly reaches: number;
}

interface Run<Base, P> extends Span {
  readonly pieces: readonly P[];
  /** By their ends. `after` is the position of the backup's `logAfter` in `pieces`. */
  readonly bases: readonly { readonly base: Base; readonly after: number }[];
  readonly origin: { readonly run: Run<Base, P>; readonly at: number } | null;
}

export class History<Base extends BaseBackup, P extends Piece = Piece> {
  readonly #pieces: readonly P[];
  readonly #bases: readonly Base[];
  readonly #runs: Run<Base, P>[] = [];

  /** Both in any order. */
  constructor(pieces: readonly P[], bases: readonly Base[]) {
    this.#pieces = pieces;
    this.#bases = bases.toSorted((a, b) => a.endedAt - b.endedAt);
    for (const run of splitIntoRuns(listChain(pieces))) this.#runs.push(this.#describeRun(run));
  }

  /** Oldest first. What lies between two of them is a gap. */
  listSpans(): readonly Span[] {
    return joinSpans(this.#runs.flatMap((run) => findSpan(run) ?? []));
  }

  /** From the newest base backup that serves. Null if the time is in no span, or if there is no base backup. */
  plan(target: ReplayTarget): ReplayPlan<Base, P> | null {
    if (target.kind === "end") return this.#planEnd();
    const { at } = target;
    const run = this.#runs.findLast((each) => at >= (findSpan(each)?.from ?? Infinity) && at <= each.until);
    return run === undefined ? null : planIn(run, at);
  }

  /**
   * The base backups that keep each time from `windowFrom` on restorable, and the pieces that may go, oldest first. The end stays restorable
   * however old it is.
   */
  planRetention(windowFrom: number): { readonly neededBases: readonly Base[]; readonly spentPieces: readonly P[] } {
    // What serves the first moment of a run serves all its later ones.
    const firstMoments = this.#runs.flatMap((run) => {
      const span = findSpan(run);
      return span === null || span.until < windowFrom ? [] : planIn(run, Math.max(span.from, windowFrom));
    });
    const serving = [...firstMoments, this.#planEnd()].flatMap((plan) => plan?.base ?? []);
    // Rules that keep few backups would leave none to follow the one from before the window, and the log would grow for ever.
    const successor = this.#runs.flatMap(({ bases }) => bases).find(({ base }) => base.endedAt > windowFrom);
    const neededBases = this.#bases.filter((base) => serving.includes(base) || base === successor?.base);

    const chain = this.#runs.flatMap(({ pieces }) => pieces);
    const anchors = new Set(neededBases.map(({ logAfter }) => logAfter));
    // A base backup that is under way will follow one of the window's pieces, or the last piece.
    const firstKept = chain.findIndex(({ id, at }) => anchors.has(id) || at >= windowFrom);
    const kept = new Set(chain.slice(firstKept));
    const spentPieces = this.#pieces.filter((piece) => !kept.has(piece) && piece.at < windowFrom);
    return { neededBases, spentPieces: spentPieces.toSorted((a, b) => a.at - b.at) };
  }

  /** A base backup that has ended after all of the usable log is the end by itself. */
  #planEnd(): ReplayPlan<Base, P> | null {
    const run = this.#runs.findLast((each) => findSpan(each) !== null);
    const newest = this.#bases.at(-1);
    if (newest !== undefined && newest.endedAt > (run?.until ?? -Infinity))
      return { base: newest, pieces: [], reaches: newest.endedAt };
    return run === undefined ? null : planIn(run, run.until);
  }

  #describeRun(pieces: readonly P[]): Run<Base, P> {
    const positions = new Map(pieces.map(({ id }, position) => [id, position]));
    const bases = this.#bases.flatMap((base) => {
      const after = positions.get(base.logAfter ?? "");
      return after === undefined ? [] : { base, after };
    });
    const [first] = pieces;
    const run = { pieces, bases, from: pieces.find(isWhole)?.at ?? Infinity, until: pieces.at(-1)?.at ?? 0, origin: null };
    if (first?.link.kind !== "forks") return run;

    const at = first.link.forkedAt;
    const previous = this.#runs.at(-1);
    // After a promotion the first piece has the rest of the former run's log, so no time between the two is lost.
    if (previous !== undefined && previous.pieces.at(-1)?.id === first.parent && at > previous.until)
      return { ...run, from: previous.until, origin: { run: previous, at } };
    const left = this.#runs.findLast(({ from, until }) => from <= at && at <= until);
    return left === undefined ? run : { ...run, origin: { run: left, at } };
  }
}

/** Of spans that may touch or overlap, such as those of several logs. */
export function joinSpans(spans: readonly Span[]): readonly Span[] {
  const joined: Span[] = [];
  for (const span of spans.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1);
    if (last === undefined || span.from > last.until) joined.push(span);
    else joined[joined.length - 1] = { from: last.from, until: Math.max(last.until, span.until) };
  }
  return joined;
}

function splitIntoRuns<P extends Piece>(chain: readonly P[]): readonly (readonly P[])[] {
  const runs: P[][] = [];
  for (const piece of chain) {
    const run = runs.at(-1);
    if (piece.link.kind === "continues" && run?.at(-1)?.id === piece.parent) run.push(piece);
    else runs.push([piece]);
  }
  return runs;
}

function findSpan(run: Run<BaseBackup, Piece>): Span | null {
  const from = findFirstServedTime(run);
  return from <= run.until ? { from, until: run.until } : null;
}

/** Infinity if no base backup serves the run. */
function findFirstServedTime({ from, bases, origin }: Run<BaseBackup, Piece>): number {
  const own = bases[0]?.base.endedAt ?? Infinity;
  if (origin === null) return own;
  const inherited = findFirstServedTime(origin.run);
  return inherited <= origin.at ? Math.max(from, inherited) : own;
}

function planIn<Base extends BaseBackup, P extends Piece>(run: Run<Base, P>, at: number): ReplayPlan<Base, P> | null {
  const end = countNeeded(run.pieces, at);
  const own = run.bases.findLast(({ base }) => base.endedAt <= at);
  if (own !== undefined) return { base: own.base, pieces: run.pieces.slice(own.after + 1, end), reaches: at };
  const earlier = run.origin && planIn(run.origin.run, Math.min(run.origin.at, at));
  return earlier && { base: earlier.base, pieces: [...earlier.pieces, ...run.pieces.slice(0, end)], reaches: at };
}

/** How many of a run's pieces have its log up to that time. */
function countNeeded(pieces: readonly Piece[], at: number): number {
  // The search goes backwards, so that a piece with a date in the future ends no replay early.
  const earlier = pieces.findLastIndex((piece) => piece.at < at) + 1;
  const ends = pieces.flatMap((piece, position) => (position >= earlier && isWhole(piece) ? position + 1 : []));
  // A commit has its time before it is acknowledged, so it may lie one piece further on.
  return ends[1] ?? ends[0] ?? earlier;
}

/** A backlog is stored in parts. All but the last have their parent's time, and may end in the middle of a record. */
const isWhole = ({ at, parent }: Piece): boolean => parent === null || at !== Number.parseInt(parent, 10);
