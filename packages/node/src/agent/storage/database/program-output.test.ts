import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { linesOf, readAnswer } from "./program-output.ts";

const flood = (): Buffer[] => Array<Buffer>(100).fill(Buffer.alloc(2 ** 16, "x"));

it("an answer has a limit", async () => {
  await expect(readAnswer(Readable.from(flood(), { objectMode: false }))).rejects.toThrow("without end");
});

it("a line has a limit, and the next ones are whole", async () => {
  const lines: string[] = [];
  for await (const line of linesOf(Readable.from([...flood(), "\nsec", "ond\nthird"]))) lines.push(line);
  expect([lines[0]?.length, ...lines.slice(1)]).toEqual([2 ** 16, "second", "third"]);
});
