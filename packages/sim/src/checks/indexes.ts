/** The indexes and due times of every noun, against a full scan of the rows. */
import type { ScanComparison } from "@aether/core/internal/testing/full-scan";
import type { EventStore } from "@aether/store/internal/types";
import { hold } from "./violation.ts";

/** A scan after every entry would cost more than the rest of a run. */
export const scanEveryEntries = 32;

export function checkIndexes(scan: ScanComparison, node: string, { world, applied }: EventStore): void {
  const indexes = scan.indexes(world);
  hold(indexes === null, "indexes equal a full scan", () => `${node} at ${applied}: ${indexes}`);
  const dueTimes = scan.dueTimes(world);
  hold(dueTimes === null, "due times equal a full scan", () => `${node} at ${applied}: ${dueTimes}`);
}
