import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { BrokenAnswer } from "@aether/node/internal/cluster/client/answer-body";
import type { Api } from "./api.ts";
import { listItems, type ListQuery } from "./list-items.ts";

/** Byte by byte; an answer that does not end with a brace breaks off. */
async function* bodyOf(text: string): AsyncGenerator<Uint8Array> {
  yield* Readable.from([...Buffer.from(text)].map((byte) => Uint8Array.of(byte)));
  if (!text.endsWith("}")) throw new BrokenAnswer("broke");
}

async function list(answers: readonly string[], query: ListQuery) {
  const asked: string[] = [];
  const api = { bytes: (path: string) => Promise.resolve(bodyOf(answers[asked.push(path) - 1] ?? "")) } as unknown as Api;
  const keys: string[] = [];
  for await (const { items } of listItems<string>(api, { path: "/", name: "keys", idOf: (key) => key }, query))
    keys.push(...items);
  return { keys, asked };
}

it("goes on after the last whole item when the connection breaks", async () => {
  expect(await list(['{"index":1,"keys":[\n"a",\n"b', '{"index":2,"keys":[\n"bé",\n"c"\n]}'], { limit: 5 })).toEqual({
    keys: ["a", "bé", "c"],
    asked: ["/?prefix=&after=&limit=5", "/?prefix=&after=a&limit=4"],
  });
  await expect(list([], {})).rejects.toThrow("GET /: broke");
});
