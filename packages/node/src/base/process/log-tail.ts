/** The newest lines of this daemon's log, for whoever asks over the API: in clouds nobody has to log in to a machine to read them. */

import { logLinesMax } from "@aether/core/internal/api/log-limit";

export interface LogLine {
  /** Rises from line to line, also over restarts: microseconds since 1970, made unique. A reader resumes behind the last one it has. */
  readonly index: number;
  readonly line: string;
}

const tailCharsMax = 1024 * 1024;

export class LogTail {
  readonly #now: () => number;
  readonly #lines: LogLine[] = [];
  readonly #readers = new Set<(line: LogLine) => void>();
  #chars = 0;
  #last = 0;

  /** `now`: Unix milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  push(line: string): void {
    this.#last = Math.max(this.#last + 1, Math.floor(this.#now() * 1_000));
    const added = { index: this.#last, line };
    this.#lines.push(added);
    this.#chars += line.length;
    while (this.#lines.length > logLinesMax || this.#chars > tailCharsMax) this.#chars -= this.#lines.shift()?.line.length ?? 0;
    for (const reader of this.#readers) reader(added);
  }

  /** What is held from this index on, or with null the newest, `limit` lines at most, oldest first. */
  read(from: number | null, limit: number): readonly LogLine[] {
    return from === null ? this.#lines.slice(-limit) : this.#lines.filter(({ index }) => index >= from).slice(0, limit);
  }

  /** Each line as it is written. Returns the unsubscriber. */
  follow(reader: (line: LogLine) => void): () => void {
    this.#readers.add(reader);
    return () => this.#readers.delete(reader);
  }
}
