import { open, readFile, type FileHandle } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { readInTurns } from "./read-in-turns.ts";

it("downloads read one at a time, and neither a paused nor a failed one holds up the others", async () => {
  const file = await open(import.meta.filename);
  const content = await readFile(import.meta.filename);
  onTestFinished(() => file.close());
  let reading = 0;
  let readingMost = 0;
  const read = (chunk: Buffer, { position }: { position: number }) => {
    readingMost = Math.max(readingMost, ++reading);
    return file.read(chunk, 0, Math.min(100, chunk.length), position).finally(() => reading--);
  };
  const counted = { read } as Pick<FileHandle, "read">;
  await readInTurns(counted, 0, 999).next();
  await expect(readInTurns({ read: () => Promise.reject(new Error("EIO")) }, 0, 9).next()).rejects.toThrow("EIO");
  const starts = [0, 1, 250];
  const all = await Promise.all(starts.map((start) => buffer(readInTurns(counted, start, 999))));
  expect([all, readingMost]).toEqual([starts.map((start) => content.subarray(start, 1_000)), 1]);
  await expect(buffer(readInTurns(file, 0, content.length))).rejects.toThrow(`ends at byte ${content.length}`);
});
