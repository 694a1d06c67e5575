import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { expect, it } from "vitest";
import { HandshakeQueue } from "./handshake-queue.ts";

function storm(count: number) {
  const clock = makeManualClock();
  const seen = { begun: 0, closed: 0 };
  const queue = new HandshakeQueue(clock, () => seen.begun++);
  for (let n = 0; n < count; n++) queue.add({ destroy: () => seen.closed++ });
  return { clock, seen };
}

it("a storm gets 1,000 handshakes a second, and those beyond 2,000 waiting are closed", async () => {
  const { clock, seen } = storm(3_010);
  await clock.advance(999);
  expect(seen).toEqual({ begun: 1_000, closed: 1_000 });
});

it("no handshake is spent on a connection whose agent has given up", async () => {
  const { clock, seen } = storm(100);
  clock.skip(5_000);
  await clock.advance(100);
  expect([seen, clock.waiting()]).toEqual([{ begun: 10, closed: 90 }, 0]);
});
