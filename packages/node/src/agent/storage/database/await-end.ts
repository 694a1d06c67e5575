/** Waits for one of a database's programs. */
import { addAbortListener } from "node:events";
import { finished } from "node:stream/promises";
import type { Execution } from "../../workloads/runtime/runtime.ts";

export interface Ended {
  readonly code: number;
  /** The end of its standard error. The database has chosen this text. */
  readonly complaints: string;
}

const complaintCharsMax = 8_192;

/** It reads the standard error, and kills the program when the signal aborts. The caller reads the standard output. */
export async function awaitEnd(execution: Execution, signal: AbortSignal): Promise<Ended> {
  let complaints = "";
  execution.stderr.on("data", (chunk: Buffer) => (complaints = (complaints + chunk.toString()).slice(-complaintCharsMax)));
  const listener = addAbortListener(signal, () => execution.kill());
  try {
    const [code] = await Promise.all([execution.exited, finished(execution.stderr).catch(() => undefined)]);
    signal.throwIfAborted();
    return { code, complaints };
  } finally {
    listener[Symbol.dispose]();
  }
}
