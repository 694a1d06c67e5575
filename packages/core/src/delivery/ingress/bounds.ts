/** The values that an entrance's settings may have. */

export const headerBytesRange = [4_096, 262_144] as const;
export const limitMsRange = [100, 7 * 86_400_000] as const;
export const trustedProxiesMax = 64;
