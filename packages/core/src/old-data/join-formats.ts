/** The formats of a cloud machine's user data below level 3, and below level 8. An attempt that began then is known by its user data. */
export const earlierJoinFormats = [{ joinVersion: 1 }, { joinVersion: 2 }] as const;
