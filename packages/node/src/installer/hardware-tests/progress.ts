/** How a hardware test tells the console and the cluster how far it is. */
import { stepRepeatMs } from "@aether/core/internal/metal/install-protocol/calls";
import type { TestedPart } from "@aether/core/internal/metal/install-protocol/hardware-tests";
import type { Bench } from "../attempt.ts";

/** `share` is from 0 to 1. Rejects when the cluster no longer wants the tests. */
export type ReportProgress = (share: number) => Promise<void>;

/** Reports the start of the part at once, and its progress every minute. */
export async function startPart(
  { cluster, inform }: Pick<Bench, "cluster" | "inform">,
  suite: string,
  part: TestedPart,
): Promise<ReportProgress> {
  let sentAt = -Infinity;
  let sending: Promise<unknown> = Promise.resolve();
  const report: ReportProgress = async (share) => {
    // Several disks report at once, and a refusal has to end the reading of all of them.
    await sending;
    if (performance.now() - sentAt < stepRepeatMs) return;
    sentAt = performance.now();
    const percent = Math.floor(100 * share);
    inform(`testing the ${part}${percent === 0 ? "" : `: ${percent} %`}`);
    sending = cluster.call("test-progress", { suite, part, percent });
    await sending;
  };
  await report(0);
  return report;
}
