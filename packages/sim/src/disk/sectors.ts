import type { Stream } from "../world/stream.ts";

/** What a disk writes as a whole, if nothing goes wrong. */
export const sectorBytes = 512;
/** Half of the tears are this near to an edge of their sector: what is written of one is often no more than its beginning. */
const nearBytes = 64;
const fates = ["lost", "kept", "torn"] as const;

/**
 * Simulates a power cut while `now` is being written over `then`: each sector that differs is independently kept, lost or torn. `then` is
 * changed in place to the result, and must be at least as long as `now`.
 */
export function tear(then: Uint8Array, now: Uint8Array, stream: Stream): void {
  const write = (from: number, to: number): void => then.set(now.subarray(from, to), from);
  for (let at = 0; at < now.length; at += sectorBytes) {
    const end = Math.min(at + sectorBytes, now.length);
    if (Buffer.compare(now.subarray(at, end), then.subarray(at, end)) === 0) continue;
    const fate = fates[stream.below(fates.length)];
    const near = stream.chance(0.5);
    const back = stream.chance(0.5);
    const offset = stream.below(near ? Math.min(nearBytes, end - at) : end - at);
    if (fate === "lost") continue;
    if (fate === "kept") write(at, end);
    else if (back) write(end - offset, end);
    else write(at, at + offset);
  }
}
