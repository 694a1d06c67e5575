import { setFlagsFromString } from "node:v8";
import { sharedTimer } from "../host/shared-timer.ts";

/**
 * V8 13 looks for dead young Buffers only when they amount to 128 MiB, and a full collection comes first: a member that moves a file makes
 * one for every 6 MiB (nodejs/node#61967). After the start this flag lowers that threshold to 4 MiB, and leaves the heap's sizes alone.
 * It would shrink the young generation of a worker thread, and Node's modules that load later lose their code cache: so call it last.
 */
export function collectBuffersYoung(): void {
  if (process.versions.v8.startsWith("13.")) setFlagsFromString("--scavenger-max-new-space-capacity-mb=1");
}

/** A second in which the process used more of a core than this belongs to a burst. */
const burstShare = 0.1;
/**
 * The quiet seconds after a burst in which memory is saved. V8 decides every 8 s whether to collect, and then collects twice. The next burst
 * has to grow the heap again, which costs it up to a third of its speed. So a short pause between bursts gives nothing back.
 */
const saving = { fromSecond: 40, untilSecond: 52 };

/**
 * After a burst V8 keeps its young generation and its free pages for 100 s or more. In its memory-saver mode it gives them back at its next
 * decision, by the same incremental collections. The mode makes collections under load more frequent and longer, so it lasts only for some
 * quiet seconds after each burst. The start counts as a burst.
 */
export function releaseMemoryAfterBursts(): void {
  if (!process.versions.v8.startsWith("13.")) return;
  const onSecond = followBursts((isSaving) => setFlagsFromString(isSaving ? "--memory-saver-mode" : "--no-memory-saver-mode"));
  let lastMs = usedCpuMs();
  sharedTimer.every(1_000, () => {
    const usedMs = usedCpuMs();
    onSecond((usedMs - lastMs) / 1_000);
    lastMs = usedMs;
  });
}

/** Returns the function that takes each second's share of a core. `setSaving` is called only for a change. */
export function followBursts(setSaving: (isSaving: boolean) => void): (share: number) => void {
  let quietSeconds = 0;
  let wasSaving = false;
  return (share) => {
    quietSeconds = share > burstShare ? 0 : quietSeconds + 1;
    const isSaving = quietSeconds >= saving.fromSecond && quietSeconds < saving.untilSecond;
    if (isSaving !== wasSaving) setSaving(isSaving);
    wasSaving = isSaving;
  };
}

function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
