import { describe, expect, it } from "vitest";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import type { RotationRow } from "@aether/core/internal/identity/rotation/state";
import type { Phase } from "@aether/core/internal/identity/rotation/transitions";
import type { AgentCertificate } from "../../cluster/agent-sessions/ports.ts";
import { agentMoves, movesPerSecond } from "./agent-moves.ts";

const since = 1e12;
const hourMs = 3_600_000;

function member(phase: Phase) {
  const done: string[] = [];
  const clock = { now: 0 };
  const followed = { number: 1, phase, since, next: { pin: "new" } } as RotationRow;
  const service = { followed, record: (_row: RotationRow, id: string) => void done.push(`receipt ${id}`) };
  const moves = agentMoves(
    service,
    () => makePlainWorld(registry),
    () => clock.now,
  );
  /** Returns what confirms a heartbeat of it. */
  const session = (issuer: string, issuedAt = since - 1, fault?: string) => {
    const link = { send: () => undefined, close: () => void done.push("redial") };
    const one = { name: "a1", link, fault, certificate: { issuer, from: issuedAt - hourMs } as AgentCertificate };
    return async () => moves(one, async () => done.push("certificate") > 0);
  };
  return { done, clock, session };
}

describe("an agent in a rotation", () => {
  it.each([
    ["distributing", "old", since, []],
    ["aborted", "old", since - 1, []],
    ["reissuing", "old", since, ["certificate", "redial"]],
    ["switching", "old", since, ["certificate", "redial"]],
    ["reissuing", "new", since, ["receipt agent:a1", "receipt agent:a1"]],
    ["done", "new", since - 1, ["certificate"]],
    ["done", "new", since + 120_000, []],
  ] as const)("that is %s, with the %s CA (%#)", async (phase, issuer, issuedAt, expected) => {
    const { done, session } = member(phase);
    const confirm = session(issuer, issuedAt);
    await confirm();
    await confirm();
    expect(done).toEqual(expected);
  });

  it("gives no receipt while it cannot store what it is told", async () => {
    const { done, session } = member("reissuing");
    await session("new", since, "the disk is full")();
    expect(done).toEqual([]);
  });

  it("waits its turn among thousands", async () => {
    const { done, session, clock } = member("reissuing");
    const confirms = Array.from({ length: 2_000 }, () => session("old"));
    for (; clock.now < 2_000; clock.now += 1_000) await Promise.all(confirms.map((confirm) => confirm()));
    expect(done.filter((what) => what === "certificate")).toHaveLength(2 * movesPerSecond);
  });
});
