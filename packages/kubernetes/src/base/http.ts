/** HTTPS with limits, for the two APIs that this package speaks to. Neither is outside the site, so no proxy is asked. */
import type { IncomingMessage } from "node:http";
import { request, type RequestOptions } from "node:https";
import { readAtMost } from "@aether/system/internal/read-at-most";

const connectMs = 3_000;
const bodyBytesMax = 64 * 2 ** 20;
const lineCharsMax = 8 * 2 ** 20;

/** Resolves with the head of the answer. `silenceMs` is the longest that the server may send nothing, also within the body. */
export function send(options: RequestOptions, body: string | undefined, silenceMs: number): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = request(options, resolve);
    sent.on("error", reject);
    sent.on("socket", (socket) => {
      if (!socket.connecting) return;
      const timer = setTimeout(() => sent.destroy(new Error(`no connection within ${connectMs} ms`)), connectMs);
      socket.once("connect", () => clearTimeout(timer)).once("close", () => clearTimeout(timer));
    });
    sent.setTimeout(silenceMs, () => sent.destroy(new Error(`no answer within ${silenceMs} ms`)));
    sent.end(body);
  });
}

export async function readBody(answer: IncomingMessage): Promise<string> {
  const body = await readAtMost(answer, bodyBytesMax);
  if (body === null) throw new Error(`the answer has more than ${bodyBytesMax} bytes`);
  return body.toString();
}

/** Without empty lines. */
export async function* readLines(answer: IncomingMessage): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of answer.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > lineCharsMax) throw new Error(`a line of the answer has more than ${lineCharsMax} characters`);
    yield* lines.filter((line) => line !== "");
  }
}

export type Query = Readonly<Record<string, string | number | undefined>>;

export function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]]));
  return given.length === 0 ? path : `${path}?${new URLSearchParams(Object.fromEntries(given)).toString()}`;
}
