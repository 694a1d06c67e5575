import { Kind, type Envelope } from "@aether/raft/internal/types";
import { afterEach, describe, expect, it } from "vitest";
import { isOpen, makeLab, until } from "./testing/transport-lab.ts";

const { start, startRelay, tearDown } = makeLab();
afterEach(tearDown);

const limits = { pingMs: 300, silentMs: 1_500 };

function append(index: number, bytes: number): Envelope {
  const entries = [{ term: 1, index: index + 1, kind: Kind.normal, data: new Uint8Array(bytes) }];
  return { from: 1, to: 2, term: 1, m: { t: "app", prev: { term: 1, index }, entries, commit: index } };
}

describe("a member that catches up over a slow link keeps its connection", () => {
  it.each([
    { when: "one message takes longer than the limit of silence", count: 1, bytes: 1_000_000, rate: 350_000 },
    { when: "the queue takes longer than that limit", count: 40, bytes: 200_000, rate: 3_000_000 },
  ])("when $when", { timeout: 60_000 }, async ({ count, bytes, rate }) => {
    const leader = await start({ id: 1, limits });
    const follower = await start({ id: 2, limits });
    const relay = await startRelay(follower.port);
    leader.transport.setPeers([{ id: 2, address: relay.address }]);
    await until("connected", () => isOpen(leader, 2));
    leader.events.length = 0;
    const losses = () => leader.events.filter((event) => event.kind === "down" && event.channel === "append");

    relay.throttle(rate);
    for (let index = 0; index < count; index++) leader.transport.send([append(index, bytes)]);

    await until("all has arrived", () => follower.received.length === count || losses().length > 0, 50_000);
    expect(losses()).toEqual([]);
  });
});
