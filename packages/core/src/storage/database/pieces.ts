/**
 * The pieces of a database's log, as their names tell them (docs/internals/storage.md). Agents load this file.
 *
 * Each piece names the piece that was the newest when it was written, also after a restore or a gap. So the pieces form one chain in the
 * order of the clock, and a time means the data that the database had at that time. Only two writers, or a repeated upload, make it branch.
 */

/** How a piece's log joins its parent's. `LogChanges` of the agent's engine.ts explains the three. */
export type Link = { readonly kind: "continues" | "begins" } | { readonly kind: "forks"; readonly forkedAt: number };

export interface Piece {
  /** Its time and eight random hex digits. */
  readonly id: string;
  /** With this piece, the log has each transaction that was acknowledged up to this time. */
  readonly at: number;
  /** Null for the first piece of a log. */
  readonly parent: string | null;
  readonly link: Link;
}

const idPattern = String.raw`\d{13}-[0-9a-f]{8}`;
const namePattern = new RegExp(
  String.raw`^(${idPattern})\.(?:continues|(begins)|forks-(0|[1-9]\d{0,12}))(?:\.(${idPattern}))?\.age$`,
);

/** `head` is the result of `findHead`, or the last piece that the caller has stored since. `randomHex` has at least eight digits. */
export function makePiece(head: Piece | undefined, { at, link }: Pick<Piece, "at" | "link">, randomHex: string): Piece {
  const time = Math.floor(at);
  const id = `${String(time).padStart(13, "0")}-${randomHex.slice(0, 8)}`;
  if (head === undefined) return { id, at: time, parent: null, link: { kind: "begins" } };
  return { id, at: time, parent: head.id, link: link.kind === "forks" ? { ...link, forkedAt: Math.ceil(link.forkedAt) } : link };
}

export function formatPieceName({ id, parent, link }: Piece): string {
  const how = link.kind === "forks" ? `forks-${link.forkedAt}` : link.kind;
  return parent === null ? `${id}.${how}.age` : `${id}.${how}.${parent}.age`;
}

/** Null for any other file. */
export function parsePieceName(name: string): Piece | null {
  const [, id, begins, forkedAt, parent = null] = namePattern.exec(name) ?? [];
  if (id === undefined) return null;
  const unforked: Link = { kind: begins === undefined ? "continues" : "begins" };
  const link: Link = forkedAt === undefined ? unforked : { kind: "forks", forkedAt: Number(forkedAt) };
  return { id, at: Number.parseInt(id, 10), parent, link };
}

/** The end of the log, which the next piece follows. */
export const findHead = <P extends Piece>(pieces: readonly P[]): P | undefined => listChain(pieces).at(-1);

/** The pieces in the order of the log, without dead branches. Where a piece is missing, the parts follow each other by their last times. */
export function listChain<P extends Piece>(pieces: readonly P[]): readonly P[] {
  const ids = new Set(pieces.map(({ id }) => id));
  const children = Map.groupBy(pieces, ({ parent }) => (parent !== null && ids.has(parent) ? parent : null));
  const roots = children.get(null) ?? [];
  const parentsFirst = [...roots];
  for (const piece of parentsFirst) parentsFirst.push(...(children.get(piece.id) ?? []));

  const successors = new Map<string, P>();
  const lastIds = new Map<string, string>();
  const byEnd = (a: P, b: P): number => ((lastIds.get(a.id) ?? "") < (lastIds.get(b.id) ?? "") ? -1 : 1);
  for (const piece of parentsFirst.toReversed()) {
    const all = children.get(piece.id) ?? [];
    // A writer that forks or begins has taken over. One that continues the same piece has been fenced, however long it goes on.
    const takeovers = all.filter(({ link }) => link.kind !== "continues");
    const successor = (takeovers.length > 0 ? takeovers : all).toSorted(byEnd).at(-1);
    if (successor !== undefined) successors.set(piece.id, successor);
    lastIds.set(piece.id, lastIds.get(successor?.id ?? "") ?? piece.id);
  }

  const chain: P[] = [];
  for (const root of roots.toSorted(byEnd))
    for (let piece: P | undefined = root; piece !== undefined; piece = successors.get(piece.id)) chain.push(piece);
  return chain;
}
