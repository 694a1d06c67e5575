import { setImmediate as turn } from "node:timers/promises";
import type { Command } from "@aether/core/internal/kernel/command";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { auditGate, auditSinks } from "@aether/core/internal/sites/audit-sink/state";
import { memberOf, operator, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import { expect, it } from "vitest";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import { auditShipper } from "./shipper.ts";

/** A leader with a virtual clock. Like the real one, it writes a checkpoint a minute after anything else. */
class Leader {
  readonly bench = readyCluster(1);
  readonly log: Uint8Array[] = [];
  readonly got = new Set<number>();
  sink: "works" | "fails" | "hangs" = "works";
  first = 1;
  #signed = 0;
  #reconciler = this.#start();

  constructor() {
    const spec = { target: { type: "file", folder: "/a" }, maxLagMs: 30_000, gate: true };
    this.#apply({ type: "SetAuditSink", id: "s", spec }, operator);
  }

  get row() {
    return this.bench.world.get(auditSinks, "s")!.row;
  }

  get gate() {
    return auditGate(this.bench.world, this.bench.now);
  }

  append(events: readonly DomainEvent[] = [{ type: "SettingChanged", v: 1, id: "a" }]): void {
    this.log.push(encodeEntry({ at: this.bench.now, actor: operator, cause: "test", request: null, events }));
  }

  elect(): void {
    this.#reconciler = this.#start();
  }

  remove(): void {
    this.#apply({ type: "RemoveAuditSink", id: "s" }, operator);
  }

  async run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.bench.now += 1_000;
      if (this.bench.now % 60_000 === 0 && this.log.length > this.#signed) {
        this.append([{ type: "CheckpointRecorded", v: 1, id: "home" }]);
        this.#signed = this.log.length;
      }
      for (const command of await runPass(this.#reconciler, { changed: new Set(), due: [], sweep: false }, 0))
        this.#apply(command);
      await turn();
    }
  }

  #apply(command: Command, actor = memberOf("n1")): void {
    const done = this.bench.try(command, actor);
    if ("events" in done && done.events.length > 0) this.append(done.events);
  }

  #start() {
    const { log, bench } = this;
    const store = {
      get applied() {
        return log.length;
      },
      stats: () => ({ historyFirst: 1 }),
      auditRange: async (from: number) => {
        if (from < this.first) return { compacted: true as const, first: this.first };
        const entries = log.slice(from - 1).map((data, at) => ({ index: from + at, term: 1, kind: 0, data }));
        return { from, to: log.length, before: "0".repeat(64), after: "", entries };
      },
    };
    const send = async (_target: unknown, lines: readonly string[]) => {
      if (this.sink === "fails") throw new Error("refused");
      if (this.sink === "hangs") await new Promise(() => undefined);
      for (const line of lines) this.got.add((JSON.parse(line) as { index: number }).index);
    };
    return auditShipper({ clusterId: "c", store, signer: { certificate: "", sign: () => "" }, now: () => bench.now, send }).start(
      {
        world: bench.world,
        isActive: () => true,
        wake: () => undefined,
        wakeIn: () => undefined,
        submit: async (command) => (this.#apply(command), { ok: true, index: 0, version: 0, changed: true, replayed: false }),
      },
    );
  }
}

it.each(["works", "fails"] as const)("an idle cluster stops writing, with a sink that %s", async (sink) => {
  const leader = Object.assign(new Leader(), { sink });
  await leader.run(200);
  const { length } = leader.log;
  await leader.run(1_000);
  expect([leader.log.length, leader.got.size]).toEqual([length, sink === "works" ? length : 0]);
});

it.each(["fails", "hangs"] as const)(
  "a sink that %s closes the gate, which no election opens but only a delivery",
  async (sink) => {
    const leader = new Leader();
    await leader.run(10);
    leader.sink = sink;
    leader.append();
    await leader.run(20);
    expect(leader.gate).toBeNull();
    await leader.run(15);
    leader.elect();
    await leader.run(3);
    expect(leader.gate).toMatchObject({ why: "the audit sink s lags" });
    leader.sink = "works";
    leader.elect();
    await leader.run(5);
    expect([leader.gate, leader.row.fault, leader.got.size]).toEqual([null, null, leader.log.length]);
  },
);

it("a sink gets the entry that removes it, and none after that", async () => {
  const leader = new Leader();
  await leader.run(10);
  leader.append();
  leader.remove();
  const { length } = leader.log;
  await leader.run(2);
  leader.append();
  await leader.run(10);
  expect(leader.got.size).toBe(length);
});

it("compaction does not open the gate of a sink that is down", async () => {
  const leader = new Leader();
  await leader.run(10);
  leader.sink = "fails";
  leader.append();
  await leader.run(40);
  leader.sink = "hangs";
  for (let count = 0; count < 2; count++) leader.append();
  leader.first = leader.log.length;
  // The newest entry is young at each attempt, as in a busy cluster with a short log.
  for (let second = 0; second < 20; second++) {
    leader.append();
    leader.first = leader.row.gap === null ? leader.log.length : leader.first;
    await leader.run(1);
    expect(leader.gate).not.toBeNull();
  }
});

it("records entries that were compacted before the sink had them", async () => {
  const leader = new Leader();
  await leader.run(10);
  const from = leader.log.length + 1;
  for (let count = 0; count < 5; count++) leader.append();
  leader.first = from + 3;
  await leader.run(10);
  expect(leader.row).toMatchObject({ gap: { from, to: from + 2 }, behindSince: null });
});
