/** Joins the stream that asks for files of a backup to the job that may read them. A job serves one stream. */
import { EventEmitter, once } from "node:events";
import { PassThrough, type Writable } from "node:stream";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import type { Execution } from "../../workloads/runtime/runtime.ts";

export interface Reader {
  readonly request: BackupRequest;
  readonly output: Writable;
  /** Aborts when the reader has gone. */
  readonly signal: AbortSignal;
  /** Ends the stream with this exit code, and the message on its standard error. */
  readonly finish: (code: number, message?: string) => void;
}

/** The job holds up the instance's other jobs, so it does not wait long for a client that has died. */
const patienceMs = 60_000;

export class ReaderSlot {
  readonly #events = new EventEmitter();

  /** Call it before the job reports that it waits. */
  async accept(signal: AbortSignal): Promise<Reader> {
    const gaveUp = new AbortController();
    const timer = setTimeout(() => gaveUp.abort(), patienceMs);
    try {
      const [reader] = (await once(this.#events, "reader", { signal: AbortSignal.any([signal, gaveUp.signal]) })) as [Reader];
      return reader;
    } catch (error) {
      throw gaveUp.signal.aborted ? new Error("nobody has asked for its files") : error;
    } finally {
      clearTimeout(timer);
    }
  }

  connect(request: BackupRequest): Execution {
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    const gone = new AbortController();
    const exit = Promise.withResolvers<number>();
    const finish = (code: number, message = ""): void => {
      stdout.end();
      stderr.end(message);
      exit.resolve(code);
    };
    const reader: Reader = { request, output: stdout, signal: gone.signal, finish };
    if (!this.#events.emit("reader", reader)) throw new Error(`job ${request.job} takes no reader now`);
    return {
      stdin: new PassThrough().resume(),
      stdout,
      stderr,
      exited: exit.promise,
      resize: () => undefined,
      kill: () => gone.abort(new Error("its reader has gone")),
    };
  }
}
