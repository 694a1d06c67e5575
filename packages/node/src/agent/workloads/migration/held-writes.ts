/** With checksums each write of the guest waits for the target (docs/internals/workloads.md). This bounds that wait. */
import type { BlockJob, Monitor } from "../runtime/vm/monitor.ts";

/** Linux gives a SATA or SCSI command 30 s. */
const heldMsMax = 10_000;
const pollMs = 500;
const bufferBytesMin = 64 * 1024;
const bufferBytesMax = 16 * 2 ** 20;

/** A mirror with a cap sends a buffer, and then rests for as long as that may take. A second's worth keeps the rest from looking like a stall. */
export const blockingOptions = (bytesPerSecond: number) => ({
  "copy-mode": "write-blocking",
  "buf-size": Math.min(bufferBytesMax, Math.max(bufferBytesMin, bytesPerSecond || Infinity)),
});

/**
 * Rejects when a mirror has had work and done none of it for too long, or QEMU itself waits for one. Closing the connections then fails the
 * mirror, and the guest's write succeeds. It counts polls, so time in which the agent did not run is not held against the target.
 */
export async function whileWritesFlow(monitor: Monitor, peer: string, work: () => Promise<void>): Promise<void> {
  const stalled = Promise.withResolvers<never>();
  /** For each mirror that has work: its offset, and the poll since which it has had that. */
  let waiting = new Map<string, { readonly offset: number; readonly since: number }>();
  let polls = 0;
  let answered = 0;
  let isAsking = false;
  const note = (mirrors: readonly BlockJob[]): void => {
    const busy = mirrors.filter(({ status, len, offset }) => status !== "concluded" && offset < len);
    waiting = new Map(
      busy.map(({ device, offset }) => {
        const before = waiting.get(device);
        return [device, before?.offset === offset ? before : { offset, since: polls }];
      }),
    );
    answered = polls;
    isAsking = false;
  };
  const timer = setInterval(() => {
    const since = Math.min(answered, ...Array.from(waiting.values(), (each) => each.since));
    if ((++polls - since) * pollMs >= heldMsMax)
      stalled.reject(new Error(`${peer} has taken no write for ${heldMsMax / 1_000} s; check the link and its disks`));
    if (!isAsking) monitor.ask<readonly BlockJob[]>("query-block-jobs").then(note, stalled.reject);
    isAsking = true;
  }, pollMs);
  await Promise.race([work(), stalled.promise]).finally(() => clearInterval(timer));
}
