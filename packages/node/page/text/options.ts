/** The options of a select whose list changes while it is shown. */
export type Option = readonly [value: string, text: string];

/**
 * A browser replaces a chosen option that has gone by the first one, and the action would then hit what nobody chose. So it stays, marked,
 * until another is chosen. `before` is what this returned last.
 */
export function keepChosen(now: readonly Option[], before: readonly Option[], chosen: string | undefined): readonly Option[] {
  const isChosen = ([value]: Option): boolean => value === chosen;
  const gone = now.some(isChosen) ? undefined : before.find(isChosen);
  return gone === undefined ? now : [...now, [gone[0], gone[1].replace(/( \(gone\))?$/, " (gone)")]];
}
