/** Tells a migration that gets on from one that never will. */
import { stalledMs, type MigrationProgress } from "@aether/core/internal/migration/vm/protocol";

type Report = (progress: MigrationProgress) => void;

interface Mirror {
  readonly status: string;
  readonly len: number;
  readonly offset: number;
}

/**
 * A mirror counts its work first, and a large one takes longer for that. The total is 0 until all have counted. Meanwhile the guest's writes
 * may add to both `len` and `offset`.
 */
export function mirrorProgress(mirrors: readonly Mirror[], elapsedMs: number): MigrationProgress {
  const counted = mirrors.every(({ status, len, offset }) => len > offset || status === "ready") ? mirrors : [];
  const totalBytes = counted.reduce((total, { len }) => total + len, 0);
  const doneBytes = counted.reduce((total, { offset }) => total + offset, 0);
  const bytesPerSecond = Math.round(doneBytes / Math.max(1, elapsedMs / 1_000));
  return { stage: "disks", totalBytes, remainingBytes: totalBytes - doneBytes, bytesPerSecond, throttlePercent: 0 };
}

/**
 * Reports the progress of one stage, and throws when its remainder has reached no new low for too long. Memory is sent in passes, and its
 * remainder falls to almost 0 in each. So there a pass counts if it begins a tenth below all earlier ones. So does each step by which QEMU
 * slows the guest, since the passes shrink only once it is slow enough.
 */
export function watchProgress(onProgress: Report, now = () => performance.now()): Report {
  let lowest = { bytes: Infinity, totalBytes: 0, at: now() };
  let lastBytes = Infinity;
  let smallestPassBytes = Infinity;
  let mostThrottle = 0;
  return (progress) => {
    const { stage, remainingBytes, totalBytes, bytesPerSecond, throttlePercent } = progress;
    const isSmallerPass =
      stage === "memory" && remainingBytes > lastBytes && remainingBytes < 0.9 * Math.min(totalBytes, smallestPassBytes);
    if (isSmallerPass) smallestPassBytes = remainingBytes;
    // Passes that never shrink end at small new lows by chance, while their guest is slowed by up to 99 %.
    const marginBytes = stage === "memory" ? bytesPerSecond : 0;
    const isLower = totalBytes > 0 && remainingBytes + marginBytes < lowest.bytes;
    // A low from before QEMU had counted its work means nothing.
    const isRecounted = totalBytes > 2 * lowest.totalBytes;
    if (isSmallerPass || isLower || isRecounted) lowest = { bytes: remainingBytes, totalBytes, at: now() };
    if (throttlePercent > mostThrottle) {
      mostThrottle = throttlePercent;
      lowest.at = now();
    }
    lastBytes = remainingBytes;
    const next = stage === "disks" ? "allow more bandwidth" : "allow a longer pause or more bandwidth";
    const cause =
      stage === "checksums"
        ? "no block was compared; check the link and both nodes' disks"
        : `the guest has changed its ${stage} faster than it could be sent; ${next}`;
    if (now() - lowest.at > stalledMs) throw new Error(`for ${stalledMs / 1_000} s ${cause}`);
    onProgress(progress);
  };
}
