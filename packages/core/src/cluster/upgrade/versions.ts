/** How releases are named and ordered, and which clusters they can run. */
import type { AetherRelease } from "./release.ts";

/** The size limit of one request that carries a part of a bundle to a member. */
export const bundlePartBytesMax = 1024 * 1024;
/** How long every member must have run before the leader raises the feature level by itself. Until then an upgrade can be undone. */
export const settledDayMs = 24 * 3_600_000;
/** How long a member may be given to prove a release. */
export const trialMs = { min: 5_000, max: 86_400_000 } as const;

export const versionOf = (id: string): string => id.split("+")[0] ?? id;

/** An installation without `aetherd.js` knows only its version, and counts as any build of that. */
export const isSameRelease = (a: string, b: string): boolean => a === b || a === versionOf(b) || b === versionOf(a);

/** Negative when `a` is the older one, by the precedence of Semantic Versioning 2.0.0 (section 11). Builds of one version are equal. */
export function compareVersions(a: string, b: string): number {
  const one = parseVersion(a);
  const other = parseVersion(b);
  const numbers = compareParts(one.numbers, other.numbers);
  if (numbers !== 0) return numbers;
  if (one.pre.length === 0 || other.pre.length === 0) return other.pre.length - one.pre.length;
  return compareParts(one.pre, other.pre);
}

function parseVersion(id: string): { readonly numbers: readonly string[]; readonly pre: readonly string[] } {
  const [, numbers = "", pre] = /^([^-]*)(?:-(.*))?$/s.exec(versionOf(id)) ?? [];
  return { numbers: numbers.split("."), pre: pre?.split(".") ?? [] };
}

function compareParts(a: readonly string[], b: readonly string[]): number {
  for (const [at, one] of a.entries()) {
    const other = b[at];
    if (other === undefined || one === other) continue;
    const isNumber = /^\d+$/.test(one);
    const isOtherNumber = /^\d+$/.test(other);
    if (isNumber && isOtherNumber) return Number(one) - Number(other);
    if (isNumber !== isOtherNumber) return isNumber ? -1 : 1;
    return one < other ? -1 : 1;
  }
  return a.length - b.length;
}

/** Why the release cannot run a cluster at this feature level; null when it can. */
export function checkFeatureLevel(
  { version, levels }: AetherRelease,
  level: number,
): { readonly message: string; readonly hint: string } | null {
  if (level > levels.newest) {
    return {
      message: `the cluster is at feature level ${level}, and ${version} reads only up to ${levels.newest}`,
      hint: "a feature level is never lowered: take a newer version, or make a new cluster from a backup of before",
    };
  }
  if (level >= levels.oldest) return null;
  return {
    message: `the cluster is at feature level ${level}, and ${version} needs at least ${levels.oldest}`,
    hint: "upgrade to a version between them first, and end that with: aether cluster upgrade --finalize",
  };
}
