/** What agents are told and asked of log sinks. They load this file, so it has no Schema. */

export const logSinksMax = 4;

/** The agent sends a line of its own to a sink, and answers whether the sink took it. */
export const logSinkCheckTopic = "log-sink-check";

export interface LogSinkCheckQuestion {
  readonly name: string;
  /** The agent waits until its view has this revision. */
  readonly revision: number;
}

export interface LogSinkCheckAnswer {
  readonly fault: string | null;
}
