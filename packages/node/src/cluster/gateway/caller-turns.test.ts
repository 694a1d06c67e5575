import type { Role } from "@aether/raft/internal/types";
import { describe, expect, it } from "vitest";
import { CallerTurns, windows } from "./caller-turns.ts";

const { eachClient, allClients } = windows.forwarding;

function arrange(state: Role["state"], commandMs = 0) {
  const role = { state, term: 1, leader: 1 };
  const begun: string[] = [];
  const releases: (() => void)[] = [];
  const scheduled: (() => void)[] = [];
  const clock = { now: () => begun.length * commandMs, immediate: (turn: () => void) => void scheduled.push(turn) };
  const turns = new CallerTurns(clock, () => role);
  const send = (key: string, count: number): void => {
    for (let number = 0; number < count; number++)
      turns.add({ key, usesReserve: key === "cluster" }, (release) => {
        begun.push(`${key} ${number}`);
        releases.push(release);
      });
  };
  const nextTurn = (): void => {
    for (const turn of scheduled.splice(0)) turn();
  };
  return { role, begun, releases, send, nextTurn };
}

describe("the callers of a member", () => {
  it("share the time of a turn, and take turns", () => {
    const { begun, send, nextTurn } = arrange("leader", 5);
    send("burst", 4_000);
    send("other", 2);
    expect(begun).toHaveLength(4);
    nextTurn();
    expect(begun.slice(4)).toEqual(["burst 4", "other 0", "burst 5", "other 1"]);
  });

  it("pass a burst at a follower, which still ends whole and in its order", () => {
    const { begun, releases, send, nextTurn } = arrange("follower");
    send("burst", 4_000);
    send("other", 1);
    expect(begun.indexOf("other 0")).toBe(eachClient);
    while (releases.length > 0) {
      for (const release of releases.splice(0)) release();
      nextTurn();
    }
    expect(begun.toSpliced(eachClient, 1)).toEqual(Array.from({ length: 4_000 }, (_, number) => `burst ${number}`));
  });

  it("leave a reserve to the cluster itself, however many they are", () => {
    const { begun, send } = arrange("follower");
    for (let client = 0; client < 40; client++) send(`client-${client}`, eachClient);
    expect(begun).toHaveLength(allClients);
    send("cluster", 1_000);
    expect(begun).toHaveLength(allClients + 1_000);
  });

  it("do not wait for the answers of an earlier term's leader, and gain no room by them", () => {
    const { role, begun, releases, send, nextTurn } = arrange("follower");
    send("burst", eachClient);
    const late = releases.splice(0);
    role.term++;
    send("burst", 1_000);
    expect(begun).toHaveLength(2 * eachClient);
    for (const release of late) release();
    nextTurn();
    expect(begun).toHaveLength(2 * eachClient);
  });
});
