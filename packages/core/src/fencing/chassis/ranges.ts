/** Sets of slots or VLANs as switches write them: "1,4-7". */

/** The numbers must be sorted and distinct. */
export const rangesText = (numbers: readonly number[]): string =>
  numbers
    .map((number, index) => {
      const beginsRange = numbers[index - 1] !== number - 1;
      if (beginsRange) return `,${number}`;
      const endsRange = numbers[index + 1] !== number + 1;
      return endsRange ? `-${number}` : "";
    })
    .join("")
    .slice(1);

export const range = (low: number, high: number): number[] => Array.from({ length: high - low + 1 }, (_, at) => low + at);

/** Null if the text is not such a list. */
export function parseRanges(text: string): readonly number[] | null {
  const parts = text.split(",").map((part) => {
    const [, low, high = low] = /^(\d{1,4})(?:-(\d{1,4}))?$/.exec(part.trim()) ?? [];
    return range(Number(low), Number(high));
  });
  return parts.some(({ length }) => length === 0) ? null : [...new Set(parts.flat())];
}
