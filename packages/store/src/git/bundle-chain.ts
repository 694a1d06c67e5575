/**
 * The names of the bundles in a bucket, and the chains that they form. A list of the bucket tells all that a push must know:
 *
 *     history-0000000001-KEY/0000000007-1799168460-COMMIT-full.bundle.age
 *     history-0000000001-KEY/0000000008-1799168490-COMMIT-after-BASE.bundle.age
 *
 * A folder is one history under one key. Bundles are numbered through all folders, and the highest number is the branch's head.
 * Anybody with the bucket's keys can write a name, so a reader believes only what a bundle's content confirms.
 */
import type { Oid } from "./object.ts";

export interface BundleName {
  readonly folder: string;
  readonly number: number;
  /** The time of the commit, in Unix seconds. */
  readonly seconds: number;
  /** The newest commit, by its id in the writer's repository. */
  readonly commit: Oid;
  /** Its id in the bundle: another one where the writer's history was cut off (copied-commits.ts). */
  readonly as: Oid;
  /** The first digits of `as` of the bundle that this one continues. Null for a full bundle. */
  readonly base: string | null;
}

export interface Bundle extends BundleName {
  readonly path: string;
  readonly bytes: number;
}

/** A full bundle, and each further one that is needed for `tip`, which is the last. */
export interface Chain {
  readonly full: Bundle;
  readonly bundles: readonly Bundle[];
  readonly tip: Bundle;
}

export const historyPrefix = "history-";
const baseDigits = 12;
const pathPattern =
  /^(history-\d+-[0-9a-f]+)\/(\d{10,15})-(\d{1,12})-([0-9a-f]{40})(?:-as-([0-9a-f]{40}))?-(?:full|after-([0-9a-f]{12}))\.bundle\.age$/;

const padded = (number: number): string => String(number).padStart(10, "0");

/** `number` is that of the folder's first bundle. */
export const historyFolder = (number: number, keyId: string): string => `${historyPrefix}${padded(number)}-${keyId}`;

export const hasKey = ({ folder }: Bundle, keyId: string): boolean => folder.endsWith(`-${keyId}`);

export const shortId = (oid: Oid): string => oid.slice(0, baseDigits);

export function formatBundlePath({ folder, number, seconds, commit, as, base }: BundleName): string {
  const copy = as === commit ? "" : `-as-${as}`;
  const kind = base === null ? "full" : `after-${base}`;
  return `${folder}/${padded(number)}-${seconds}-${commit}${copy}-${kind}.bundle.age`;
}

/** The bundles among these objects, the newest first. */
export function parseBundles(objects: readonly Pick<Bundle, "path" | "bytes">[]): readonly Bundle[] {
  const bundles = objects.flatMap(({ path, bytes }) => {
    const [, folder, number, seconds, commit = "", as = commit, base = null] = pathPattern.exec(path) ?? [];
    return folder === undefined
      ? []
      : { path, bytes, folder, number: Number(number), seconds: Number(seconds), commit, as, base };
  });
  return bundles.toSorted((a, b) => b.number - a.number);
}

/** The bundles with the highest number. There are several if pushes have crossed. */
export const listHeads = (bundles: readonly Bundle[]): readonly Bundle[] =>
  bundles.filter(({ number }) => number === bundles[0]?.number);

/** Null if a bundle of the chain is missing. */
export function findChain(bundles: readonly Bundle[], tip: Bundle): Chain | null {
  const chain = [tip];
  let oldest = tip;
  // The bundles come newest first, so one pass finds each base.
  for (const bundle of bundles) {
    if (bundle.folder !== tip.folder || bundle.number >= oldest.number || shortId(bundle.as) !== oldest.base) continue;
    chain.unshift(bundle);
    oldest = bundle;
  }
  return oldest.base === null ? { full: oldest, bundles: chain, tip } : null;
}
