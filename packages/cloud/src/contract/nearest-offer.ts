/** Finds the offered size or name that is closest to an unavailable one, for the hints of preflight. Pure. */
export interface Offer {
  readonly name: string;
  readonly cpus: number;
  readonly memoryMb: number;
}

/** What is looked for when a name tells nothing: a small machine for a cluster's node. */
const usual = { cpus: 2, memoryMb: 8192 };

/**
 * The offers, the nearest first: as many processors and as much memory, counted in doublings, and rather more than less. Among equals the
 * name decides: the one that begins as the wanted one does, then the later in the alphabet, which mostly is the newer generation.
 */
export function nearestOffers<O extends Offer>(
  offers: readonly O[],
  wanted: { readonly name: string; readonly cpus?: number; readonly memoryMb?: number },
): readonly O[] {
  const { name, cpus = usual.cpus, memoryMb = usual.memoryMb } = wanted;
  const distance = (offer: O): number => apart(offer.cpus, cpus) + apart(offer.memoryMb, memoryMb);
  return offers.toSorted(
    (a, b) => distance(a) - distance(b) || shared(b.name, name) - shared(a.name, name) || (a.name < b.name ? 1 : -1),
  );
}

function apart(offered: number, wanted: number): number {
  const doublings = Math.log2(offered / wanted);
  return doublings < 0 ? -1.5 * doublings : doublings;
}

/**
 * The names most like the wanted one, the nearest first. Pairs of letters are compared and not places, so that "europewest" finds
 * "westeurope"; of equals the one that begins alike is nearer, then the later in the alphabet.
 */
export function nearestNames(names: readonly string[], wanted: string): readonly string[] {
  const likeness = new Map(names.map((name) => [name, alike(name, wanted)]));
  const of = (name: string): number => likeness.get(name) ?? 0;
  return names.toSorted((a, b) => of(b) - of(a) || shared(b, wanted) - shared(a, wanted) || (a < b ? 1 : -1));
}

/** How many of the pairs of letters of both they have in common, from 0 to 1. */
function alike(one: string, other: string): number {
  const ours = pairsOf(one);
  const theirs = pairsOf(other);
  const common = [...ours].filter((pair) => theirs.has(pair)).length;
  return common === 0 ? 0 : (2 * common) / (ours.size + theirs.size);
}

const pairsOf = (name: string): ReadonlySet<string> =>
  new Set(Array.from({ length: name.length - 1 }, (_, at) => name.slice(at, at + 2).toLowerCase()));

/** How many characters the two begin with in common. */
function shared(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return length;
}

/** "2 vCPU, 8 GB", for people. */
export const sizeText = ({ cpus, memoryMb }: Omit<Offer, "name">): string =>
  `${cpus} vCPU, ${Math.round((memoryMb / 1024) * 10) / 10} GB`;
