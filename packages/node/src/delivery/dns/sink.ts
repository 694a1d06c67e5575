import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";

/** A feed's target. It reads what the target holds once, and remembers its own changes. After a rejection it is not used again. */
export interface Sink {
  /** Makes the feed's own records those of these endpoints. Resolves with what it had to leave out, or "". */
  sync(endpoints: readonly Endpoint[]): Promise<string>;
}

export interface SinkOptions {
  /** Marks what this feed has made: "CLUSTER/FEED". */
  readonly owner: string;
  readonly secret: string | undefined;
  readonly signal: AbortSignal;
}

/** For one request and its whole answer. */
export const requestMs = 20_000;
export const answerBytesMax = 64 * 2 ** 20;
