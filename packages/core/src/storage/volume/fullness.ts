/** How full a volume is. The agent reports a change of this at once, and the members raise an alert by it. An agent loads this file. */

/** Shares of a volume's size, in rising order. `exceeded` is possible only where no file system enforces the size. */
const thresholds = [
  ["roomy", 0],
  ["nearly-full", 0.9],
  ["full", 0.98],
  ["exceeded", 1.01],
] as const;

export type Fullness = (typeof thresholds)[number][0];

/** A volume without a size is never full. */
export function fullnessOf(usedBytes: number, sizeBytes: number): Fullness {
  if (sizeBytes === 0) return "roomy";
  return thresholds.findLast(([, share]) => usedBytes >= share * sizeBytes)?.[0] ?? "roomy";
}

/** The most volumes whose usage one node reports. */
export const usagesMax = 200;

/** A folder without files takes up to one block. */
const emptyFolderBytes = 4_096;

/** A node measures a new volume before its first write, and may not again for minutes. So a smaller figure does not show that it is empty. */
export const showsFiles = (usedBytes: number): boolean => usedBytes > emptyFolderBytes;
