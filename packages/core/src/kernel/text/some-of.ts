/** "a, b, c and 37 more". `count` is the whole number, if `names` has only the first. */
export const someOf = (names: readonly string[], max = 5, count = names.length): string =>
  names.slice(0, max).join(", ") + (count > max ? ` and ${count - max} more` : "");
