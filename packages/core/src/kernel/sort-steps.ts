/** A merge sort that can be interrupted: sorting 100,000 ids at once would hold up the event loop for a tenth of a second. */

/** Sorted or merged in one step: well under a millisecond. */
const stepItems = 1_024;

/** By UTF-16 code units, the same in every locale. */
export function byText(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** Returns a sorted copy; stable. Yields between steps, and never for a list that takes only one. */
export function* sortSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Generator<void, T[], undefined> {
  if (items.length <= stepItems) return items.toSorted(compare);
  const middle = items.length >>> 1;
  const left = yield* sortSteps(items.slice(0, middle), compare);
  const right = yield* sortSteps(items.slice(middle), compare);
  const merged: T[] = [];
  for (let l = 0, r = 0; merged.length < items.length;) {
    if (merged.length % stepItems === 0) yield;
    const fromLeft = r === right.length || (l < left.length && compare(left[l] as T, right[r] as T) <= 0);
    merged.push((fromLeft ? left[l++] : right[r++]) as T);
  }
  return merged;
}
