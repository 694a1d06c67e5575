/** Tells a migration that gets on from one that never will. */
import { stalledMs, type MigrationProgress } from "@aether/core/internal/workloads/migration/protocol";

type Report = (progress: MigrationProgress) => void;

/** Reports the progress of one stage, and throws when there has been none for too long. */
export function watchProgress(onProgress: Report, now = () => performance.now()): Report {
  let lowest = { bytes: Infinity, at: now() };
  return (progress) => {
    const { stage, remainingBytes, totalBytes, bytesPerSecond } = progress;
    // A mirror counts its work first. And a remainder that only swings sets small new lows by chance, while its guest is slowed by up to 99 %.
    if (totalBytes > 0 && remainingBytes + bytesPerSecond < lowest.bytes) lowest = { bytes: remainingBytes, at: now() };
    const next = stage === "disks" ? "allow more bandwidth" : "allow a longer pause or more bandwidth";
    const cause =
      stage === "checksums"
        ? "no block was compared; check the link and both nodes' disks"
        : `the guest has changed its ${stage} faster than it could be sent; ${next}`;
    if (now() - lowest.at > stalledMs) throw new Error(`for ${stalledMs / 1_000} s ${cause}`);
    onProgress(progress);
  };
}
