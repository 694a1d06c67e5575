import { describe, expect, it } from "vitest";
import { LogTail } from "./log-tail.ts";

describe("the newest lines of a log", () => {
  it("have indexes that rise, also within a millisecond and when the clock goes back", () => {
    let now = 1_000;
    const tail = new LogTail(() => now);
    tail.push("a");
    tail.push("b");
    now = 500;
    tail.push("c");
    now = 2_000;
    tail.push("d");
    expect(tail.read(null, 10)).toEqual([
      { index: 1_000_000, line: "a" },
      { index: 1_000_001, line: "b" },
      { index: 1_000_002, line: "c" },
      { index: 2_000_000, line: "d" },
    ]);
    expect(tail.read(1_000_002, 1).map(({ line }) => line)).toEqual(["c"]);
    expect(tail.read(null, 2).map(({ line }) => line)).toEqual(["c", "d"]);
  });

  it("are at most so many, and at most so much text", () => {
    const tail = new LogTail(() => 1);
    for (let n = 1; n <= 2_500; n++) tail.push(String(n));
    expect(tail.read(null, 5_000).length).toBe(2_000);
    expect(tail.read(null, 5_000)[0]?.line).toBe("501");
    for (let n = 0; n < 10; n++) tail.push("x".repeat(500_000));
    expect(tail.read(null, 5_000).length).toBe(2);
  });

  it("are told to followers until they have enough", () => {
    const tail = new LogTail(() => 1);
    const seen: string[] = [];
    const unfollow = tail.follow(({ line }) => seen.push(line));
    tail.push("a");
    unfollow();
    tail.push("b");
    expect(seen).toEqual(["a"]);
  });
});
