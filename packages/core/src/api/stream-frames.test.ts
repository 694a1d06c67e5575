import { describe, expect, it } from "vitest";
import { isDone, isRefused, isServerFrame, type ServerFrame } from "./stream-frames.ts";

const done: ServerFrame = [7, 1, 42, 3, true, false];
const refused: ServerFrame = [7, 0, "stale", "it is at version 4", "read it again"];
const found: ServerFrame = [7, 2, null, 42];

describe("frames of the stream", () => {
  it("tells the three answers apart", () => {
    expect([done, refused, found].filter((frame) => isServerFrame(frame))).toHaveLength(3);
    expect([done, refused, found].filter((frame) => isDone(frame))).toEqual([done]);
    expect([done, refused, found].filter((frame) => isRefused(frame))).toEqual([refused]);
    expect(isServerFrame([...done, { member: 4 }])).toBe(true);
  });

  it("takes nothing else for an answer", () => {
    const others = [
      null,
      {},
      [],
      "hello",
      ["hello", {}],
      [1.5, 1, 42, 3, true, false],
      [7, 3, 1],
      [7, 1, 42],
      [7, 0, 9, "m", "h"],
      [7, 2, null, "42"],
    ];
    expect(others.filter((frame) => isServerFrame(frame))).toEqual([]);
  });
});
