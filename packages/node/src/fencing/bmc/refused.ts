/** A management processor's refusal. Every member loads this file, so it must not load the connection's HTTP client, which is large. */
import type { Reply } from "./connection.ts";

export class Refused extends Error {
  readonly reply: Reply;

  constructor(message: string, reply: Reply) {
    super(message);
    this.reply = reply;
  }
}

export const isRefused = (error: unknown, ...statuses: readonly number[]): error is Refused =>
  error instanceof Refused && statuses.includes(error.reply.status);
