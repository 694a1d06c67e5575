/** Reads a list of the API piece by piece: a first line that opens the array, one item a line, and a last line that closes it. */
import { parseJson } from "@aether/core/internal/kernel/json";
import { BrokenAnswer, streamLines } from "./answer-body.ts";

export interface ListBatch<T> {
  /** The log index that the list shows. */
  readonly index: number;
  readonly items: readonly T[];
}

/** `name` is the array's. At least one batch. An answer in one line is read whole. */
export async function* readList<T>(body: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<ListBatch<T>> {
  let index: number | null = null;
  for await (const lines of streamLines(body)) {
    let items: T[] = [];
    for (const line of lines) {
      if (index === null) {
        const head = parsed(line.endsWith("[") ? `${line}]}` : line) as Readonly<Record<string, unknown>>;
        index = head["index"] as number;
        items = head[name] as T[];
      } else if (!line.startsWith("]")) items.push(parsed(line.endsWith(",") ? line.slice(0, -1) : line) as T);
    }
    if (index !== null) yield { index, items };
  }
}

function parsed(line: string): unknown {
  const value = parseJson(line);
  if (value === undefined) throw new BrokenAnswer("the answer is not a list of this API");
  return value;
}
