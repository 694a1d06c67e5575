/**
 * A JSON object with one array that may be long, written as it is read. Each item has a line of its own, so that a client can read it
 * piece by piece too (client/list-reader.ts).
 */
import type { ServerResponse } from "node:http";
import { hideAnswer } from "@aether/core/internal/api/viewer-filter";
import type * as Schema from "effect/Schema";
import type { LongAnswer } from "./lists.ts";
import { PacedWriter } from "../../base/http/paced-writer.ts";

/** An open list keeps old rows in memory, so its reader cannot pause for ever. */
const readerPatienceMs = 60_000;

/** Ends the response in any case; one that is not whole ends with a broken connection. */
export async function sendLongAnswer(res: ServerResponse, answer: LongAnswer, patienceMs = readerPatienceMs): Promise<void> {
  const writer = new PacedWriter(res, patienceMs);
  try {
    res.setHeader("content-type", "application/json");
    await writer.write([{ ...answer.head, [answer.name]: [] }], (head) => JSON.stringify(head).slice(0, -"]}".length));
    let count = 0;
    const line = (item: unknown): string => (item === undefined ? "" : `${count++ === 0 ? "" : ","}\n${JSON.stringify(item)}`);
    for await (const batch of answer.batches) {
      if (!(await writer.write(batch, line))) break;
    }
    const next = answer.next?.();
    writer.end(next === undefined ? "\n]}\n" : `\n],"next":${JSON.stringify(next)}}\n`);
  } catch (error) {
    res.destroy().end();
    throw error;
  } finally {
    answer.close?.();
  }
}

/** The answer as a viewer gets it. Each item is hidden when it is written. */
export function hideLongAnswer(schema: Schema.Top | undefined, answer: LongAnswer): LongAnswer {
  const { name } = answer;
  function* hideItems(batch: Iterable<unknown>): Generator {
    for (const item of batch) yield item === undefined ? item : hideAnswer(schema, { [name]: [item] })[name]?.[0];
  }
  async function* batches(): AsyncGenerator<Iterable<unknown>> {
    for await (const batch of answer.batches) yield hideItems(batch);
  }
  return { ...answer, head: hideAnswer(schema, answer.head), batches: batches() };
}
