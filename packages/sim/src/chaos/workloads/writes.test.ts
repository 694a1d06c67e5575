import { describe, expect, it } from "vitest";
import { checkWrites, lagging, parseWrites } from "./writes.ts";

const writes = (...lines: readonly string[]) => parseWrites(`${lines.join("\n")}\n`);

describe("the checker of singletons' writes", () => {
  it("accepts a restart, a move, and a lower index in a new generation", () => {
    const history = writes("db 1.9 a1 7 1", "mq 1.3 a2 5 1", "db 1.9 a1 7 2", "db 1.9 a1 8 1", "db 1.10 a2 9 1", "db 2.4 a1 6 1");
    expect(checkWrites(history)).toEqual({ violations: [], moves: 2 });
  });

  it.each([
    ["an old epoch that writes on", "no overlap", ["db 1.10 a2 8 1", "db 1.9 a1 7 2"]],
    ["an old epoch that starts again", "no overlap", ["db 1.10 a2 8 1", "db 1.9 a1 9 1"]],
    ["an old generation with a higher index", "no overlap", ["db 2.1 a2 8 1", "db 1.99 a3 9 1"]],
    ["two processes of one epoch", "no overlap", ["db 1.9 a1 8 1", "db 1.9 a1 7 2"]],
    ["a move without a new epoch", "one node for an epoch", ["db 1.9 a2 8 1"]],
    ["a gap", "no write is lost", ["db 1.9 a1 7 3"]],
    ["an epoch without its first write", "no write is lost", ["db 1.10 a2 8 2"]],
  ])("finds %s", (_, rule, lines) => {
    expect(checkWrites(writes("db 1.9 a1 7 1", ...lines)).violations).toMatchObject([{ rule, workload: "db" }]);
  });

  it("finds a workload that does not run", () => {
    expect(lagging(writes("db 1.9 a1 7 1", "mq 1.3 a2 5 1", "db 1.9 a1 7 2"), ["db", "mq", "web"], 2)).toEqual(["mq", "web"]);
  });

  it("refuses a line without an epoch, and waits for one without an end", () => {
    expect(() => writes("db  a1 7 1")).toThrow("EPOCH");
    expect(parseWrites("db 1.9 a1 7 1\ndb 1.")).toHaveLength(1);
  });
});
