import { setFlagsFromString } from "node:v8";

/**
 * V8 13 looks for dead young Buffers only when they amount to 128 MiB, and a full collection comes first: a member that moves a file makes
 * one for every 6 MiB (nodejs/node#61967). After the start this flag lowers that threshold to 4 MiB, and leaves the heap's sizes alone.
 * It would shrink the young generation of a worker thread, and Node's modules that load later lose their code cache: so call it last.
 */
export function collectBuffersYoung(): void {
  if (process.versions.v8.startsWith("13.")) setFlagsFromString("--scavenger-max-new-space-capacity-mb=1");
}
