/** The body of an HTTP answer as it comes, at the pace of whoever reads it. */
import type { IncomingMessage } from "node:http";
import { StringDecoder } from "node:string_decoder";

/** The body ended early. */
export class BrokenAnswer extends Error {
  override readonly name = "BrokenAnswer";
}

/** Of one piece of JSON: a little below the longest string that V8 makes. */
const textCharsMax = 500 * 1024 * 1024;
/** A feed sends a heartbeat every 5 s; twice missed, it is taken for broken. */
const silentMs = 12_000;

/** Rejects with {@link BrokenAnswer}. Only waiting for the server counts as silence, not the time that the reader takes. */
export async function* streamBody(message: IncomingMessage): AsyncGenerator<Uint8Array> {
  const watch = () => setTimeout(() => message.destroy(new BrokenAnswer(`nothing came for ${silentMs} ms`)), silentMs);
  let silence = watch();
  try {
    for await (const part of message as AsyncIterable<Uint8Array>) {
      clearTimeout(silence);
      yield part;
      silence = watch();
    }
    if (message.complete) return;
  } catch (error) {
    if (error instanceof BrokenAnswer) throw error;
  } finally {
    clearTimeout(silence);
  }
  throw new BrokenAnswer("the connection broke in the middle of the answer");
}

/** Whole lines, as many at a time as have come. A line that was cut off is none. */
export async function* streamLines(body: AsyncIterable<Uint8Array>): AsyncGenerator<readonly string[]> {
  const decoder = new StringDecoder("utf8");
  let rest = "";
  for await (const part of body) {
    const lines = decoder.write(part).split("\n");
    lines[0] = joined(rest, lines[0] ?? "");
    rest = lines.pop() ?? "";
    if (lines.length > 0) yield lines;
  }
  if (rest !== "") yield [rest];
}

export async function readText(message: IncomingMessage): Promise<string | BrokenAnswer> {
  const decoder = new StringDecoder("utf8");
  let text = "";
  try {
    for await (const part of streamBody(message)) text = joined(text, decoder.write(part));
    return text;
  } catch (error) {
    if (error instanceof BrokenAnswer) return error;
    throw error;
  }
}

function joined(text: string, more: string): string {
  if (text.length + more.length <= textCharsMax) return text + more;
  throw new BrokenAnswer(`the answer is longer than the ${textCharsMax / 1024 ** 2} MiB that this client reads at once`);
}
