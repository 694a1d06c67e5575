import { appendFileSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { LogPosition } from "./hop.ts";
import { readLog } from "./log-reader.ts";

let path = "";
let position: LogPosition | undefined;
beforeEach(() => void (path = join(mkdtempSync(join(tmpdir(), "aether-log-")), "output.log")));
afterEach(() => rmSync(dirname(path), { recursive: true }));

/** Rotates between the parts. */
function write(...parts: string[]): void {
  for (const [at, part] of parts.entries()) {
    if (at > 0) renameSync(path, `${path}.1`);
    appendFileSync(path, part);
  }
}
const read = (request: Parameters<typeof readLog>[1], follows = () => false) =>
  text(readLog(path, request, { follows, onPosition: (at) => (position = at) }));

it("counts the last lines across both files", async () => {
  const long = "x".repeat(200_000);
  write(`a\n${long}`, "b\nc\n");
  expect(await Promise.all([0, 1, 2, 9].map((lines) => read({ lines })))).toEqual([
    "",
    "c\n",
    `${long}b\nc\n`,
    `a\n${long}b\nc\n`,
  ]);
});

it("follows a log from before it exists, across a rotation", async () => {
  const rounds = [[], ["a\n"], ["b\n", "c\n"]];
  const follows = (): boolean => {
    write(...(rounds.shift() ?? []));
    return rounds.length > 0;
  };
  expect(await read({ lines: 0 }, follows)).toBe("a\nb\nc\n");
});

it("resumes at a position, and says when that is gone", async () => {
  write("a\n");
  await read({ lines: 0 });
  write("b\n", "c\n");
  expect(await read({ from: position, lines: 0 })).toBe("b\nc\n");
  expect(await read({ from: { file: "gone", offset: 1 } })).toMatch(/may be missing]\na\nb\nc\n$/);
});
