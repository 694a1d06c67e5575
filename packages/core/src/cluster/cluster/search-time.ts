import type { TimesAhead } from "./state.ts";

/**
 * The time by which searches order an entry. One that was dated ahead counts as no later than the repair that followed it, so these times
 * never go back, and bisection finds one.
 */
export function searchTimeOf(entry: { readonly index: number; readonly at: number }, stretches: readonly TimesAhead[]): number {
  const repairs = stretches.flatMap(({ rewound }) => (rewound !== undefined && entry.index < rewound.index ? [rewound.at] : []));
  return Math.min(entry.at, ...repairs);
}
