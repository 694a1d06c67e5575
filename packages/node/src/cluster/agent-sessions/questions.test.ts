import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { expect, it } from "vitest";
import { Questions } from "./questions.ts";
import type { Session } from "./session.ts";

it("asks many agents in turns, with the time that is left, and none after the deadline", async () => {
  const clock = makeManualClock(0);
  const told = new Array<number>();
  const link = { send: (text: string): void => void told.push((JSON.parse(text) as { withinMs: number }).withinMs) };
  const names = Array.from({ length: 1_000 }, (_, n) => `box-${n}`);
  // Each frame takes a millisecond.
  const questions = new Questions(
    { ...clock, now: () => told.length },
    new Map(names.map((name) => [name, { name, link } as Session])),
  );
  const replies = questions.ask({ names, topic: "bid", withinMs: 300 });
  expect(told).toHaveLength(128);
  await clock.advance(300);
  expect([...new Set(told)]).toEqual([300, 172, 44]);
  expect(await replies).toEqual([]);
});
