/** How much log a server may keep for a repository that takes none. Beyond that it drops the log, and the copy has a gap. */

const boundBytes = { min: 32 * 2 ** 20, max: 64 * 2 ** 30 };

/**
 * At most half of the room that is free now, and a quarter of the volume's size if it has one. The kept log takes of that room, so the bound
 * falls as the log grows, and they meet at a third of the room at most. A power of two seldom changes the server's setting.
 */
export function chooseRetainedBytesMax(freeBytes: number, sizeBytes: number): number {
  const bytes = Math.min(freeBytes / 2, sizeBytes === 0 ? Infinity : sizeBytes / 4, boundBytes.max);
  return Math.max(boundBytes.min, 2 ** Math.floor(Math.log2(bytes)));
}
