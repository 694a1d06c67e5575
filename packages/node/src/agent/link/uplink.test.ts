/** 5,000 real uplinks in virtual time, against members whose handshakes cost what the benchmark `agents` has measured. */
import type { Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import { beatMs, giveWayMs, leaseMs, relayMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { idlePorts } from "../../testing/test-agent.ts";
import type { AgentIdentity, AgentPorts, DialEvents } from "../ports.ts";
import { Uplink } from "./uplink.ts";

const fleet = 5_000;
const electionMs = 2_000;
const clock = { now: () => Date.now(), after: (ms: number, f: () => void) => clearTimeout.bind(null, setTimeout(f, ms)) };

class Member {
  state: "up" | "killed" | "hung" = "up";
  leaderFrom = 0;
  handshakeMs = 4.3;
  readonly #sessions = new Set<DialEvents>();
  readonly #beats = new Map<DialEvents, number>();
  #busyUntil = 0;

  constructor() {
    setInterval(() => {
      if (this.state !== "up" || clock.now() < this.leaderFrom) return;
      const terms = { t: "confirmed", lease: true, leaseMs, beatMs, giveWayMs: giveWayMs(this.#sessions.size) };
      for (const [events, n] of this.#beats) events.onFrame(JSON.stringify({ ...terms, n }));
      this.#beats.clear();
    }, relayMs);
  }

  dial(events: DialEvents): Link {
    let isOpen = true;
    const at = (time: number, f: () => void) => void clock.after(Math.max(1, time - clock.now()), () => isOpen && f());
    const open = (): void => {
      this.#sessions.add(events);
      events.onOpen("home");
    };
    if (this.state === "killed") at(0, () => events.onClose("nothing listens there"));
    if (this.state === "up") at((this.#busyUntil = Math.max(this.#busyUntil, clock.now()) + this.handshakeMs), open);
    const view = { t: "view", epoch: { generation: 1, index: 1 }, level: 9, whole: true, things: {}, removed: [], refused: {} };
    return {
      send: (text) => {
        const { n } = JSON.parse(text) as { n?: number };
        if (n === undefined) at(this.leaderFrom, () => events.onFrame(JSON.stringify(view)));
        else this.#beats.set(events, n);
      },
      close: () => {
        isOpen = false;
        for (const each of [this.#sessions, this.#beats]) each.delete(events);
      },
    };
  }

  cut(): void {
    for (const events of this.#sessions) events.onClose("the connection was reset");
  }
}

/** Every fifth agent has work that needs its lease. Returns how many leases lapse, of those and of all. */
function lapses(failure: (leader: Member, followers: readonly Member[]) => void): readonly [number, number] {
  const members = new Map(["n1", "n2", "n3"].map((name) => [name, new Member()]));
  let seed = 1;
  const ports: AgentPorts = {
    ...idlePorts(),
    clock,
    random: () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647,
    dial: (address, _identity, events) => members.get(address)!.dial(events),
  };
  const boxes = Array.from({ length: fleet }, (_, n) => {
    const box = { needsLease: n % 5 === 0, until: Infinity, hasLapsed: false };
    const uplink = new Uplink(ports, {
      identity: () => ({ clusterId: "home" }) as AgentIdentity,
      addresses: () => [...members.keys()],
      onFrame: () => undefined,
      fault: () => undefined,
      needsLease: () => box.needsLease,
      onConfirmed: (until) => void Object.assign(box, { until, hasLapsed: box.hasLapsed || box.until < clock.now() }),
    });
    clock.after(n, () => uplink.start());
    return box;
  });
  vi.advanceTimersByTime(20_000);
  const [leader, ...followers] = members.values();
  for (const follower of followers) follower.leaderFrom = clock.now() + electionMs;
  failure(leader!, followers);
  vi.advanceTimersByTime(25_000);
  const lapsed = boxes.filter(({ hasLapsed, until }) => hasLapsed || until < clock.now());
  return [lapsed.filter(({ needsLease }) => needsLease).length, lapsed.length];
}

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it("no lease lapses when the leader is killed", { timeout: 60_000 }, () => {
  const kill = (leader: Member): void => {
    leader.state = "killed";
    leader.cut();
  };
  expect(lapses(kill)).toEqual([0, 0]);
});

it("nor when the others greet only 170 agents a second between them", { timeout: 60_000 }, () => {
  const kill = (leader: Member, followers: readonly Member[]): void => {
    for (const follower of followers) follower.handshakeMs = 12;
    leader.state = "killed";
    leader.cut();
  };
  expect(lapses(kill)).toEqual([0, 0]);
});

it("no lease lapses when the leader's machine loses its power", { timeout: 60_000 }, () => {
  expect(lapses((leader) => void (leader.state = "hung"))).toEqual([0, 0]);
});

it("no lease that work needs lapses when all agents lose their sessions with the leader", { timeout: 60_000 }, () => {
  const [needed] = lapses((leader, followers) => {
    leader.state = "killed";
    for (const member of [leader, ...followers]) member.cut();
  });
  expect(needed).toBe(0);
});

function connectedUplink(isOnTrial: boolean): Uplink {
  const member = new Member();
  const uplink = new Uplink(
    { ...idlePorts(), clock, isOnTrial, random: () => 0.99, dial: (_address, _identity, events) => member.dial(events) },
    {
      identity: () => ({ clusterId: "home" }) as AgentIdentity,
      addresses: () => ["n1"],
      onFrame: () => undefined,
      fault: () => undefined,
      onConfirmed: () => undefined,
    },
  );
  uplink.start();
  vi.advanceTimersByTime(3_500);
  return uplink;
}

it("an agent on trial is heard with each report to the leader", () => {
  expect(connectedUplink(true).heardAt).toBeGreaterThanOrEqual(2_000);
});

it("a heartbeat ahead of its time does not replace one that is under way", () => {
  const uplink = connectedUplink(false);
  expect(uplink.heardAt).toBeLessThan(relayMs);
  for (let call = 0; call < 2; call++) {
    uplink.beatNow();
    vi.advanceTimersByTime(300);
  }
  expect(uplink.heardAt).toBe(3_500);
});
