import { onTestFinished } from "vitest";
import { segmentation } from "../../../agent/storage/replication/listing.ts";

/** Until the test ends, a file of more than 2 MiB is a large one, in segments of 4 MiB. */
export function useSmallSegments(): void {
  const before = { ...segmentation };
  Object.assign(segmentation, { aboveBytes: 2 * 2 ** 20, chunks: 4 });
  onTestFinished(() => void Object.assign(segmentation, before));
}
