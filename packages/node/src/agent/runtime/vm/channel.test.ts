import type { Socket } from "node:net";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { Channel } from "./channel.ts";

const channelOf = (...chunks: string[]) => new Channel(Readable.from(chunks.map((chunk) => Buffer.from(chunk))) as Socket);

it("finds a marker wherever the stream is cut", async () => {
  const stream = "a<en<<end>7\n";
  for (let at = 0; at < stream.length; at += 1) {
    const channel = channelOf(stream.slice(0, at), stream.slice(at));
    expect([await text(channel.until("<end>")), await channel.line()]).toEqual(["a<en<", "7"]);
  }
});

it("refuses a line that is cut off or endless", async () => {
  await expect(channelOf("0").line()).rejects.toThrow("closed");
  await expect(channelOf("x".repeat(100_000)).line()).rejects.toThrow("too long");
});
