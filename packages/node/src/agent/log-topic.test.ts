import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import { expect, it } from "vitest";
import { LogTail } from "../base/process/log-tail.ts";
import { answerLog } from "./log-topic.ts";

it("gives the newest lines, then each later one once, in answers that fit a frame", () => {
  const tail = new LogTail(() => 1);
  const ask = (lines: number, after?: number) => answerLog((from, limit) => tail.read(from, limit), { lines, after });
  for (const line of ["a", "b", "c"]) tail.push(line);
  const first = ask(2);
  expect(first.lines).toEqual(["b", "c"]);
  expect(ask(2, first.next)).toEqual({ lines: [], next: first.next });
  const long = Array.from({ length: 200 }, (_, n) => `${n}${"é".repeat(1_000)}`);
  for (const line of long) tail.push(line);
  const second = ask(500, first.next);
  expect(Buffer.byteLength(JSON.stringify(second))).toBeLessThan(agentFrameBytesMax);
  expect([...second.lines, ...ask(500, second.next).lines]).toEqual(long);
  expect(ask(500).lines.at(-1)).toBe(long.at(-1));
});
