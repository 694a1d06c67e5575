import { describe, expect, it } from "vitest";
import type { DomainEvent } from "../../kernel/event.ts";
import { AlertBench, minutes } from "../../monitoring/alert-evaluation/testing/alert-bench.ts";
import { evaluateHealth } from "../../monitoring/health/verdict.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { VolumeJobEnded, VolumeJobRequested } from "../job/events.ts";
import { VolumeBackedUp, VolumeScheduleAdvanced } from "./events.ts";
import { findLastBackupTime } from "./state.ts";

const id = "db.0.data";
const overdue = `volume-backup-overdue:${id} warning`;
const hours = (count: number): number => minutes(60 * count);

/** It is noon, and a backup is next due at 02:30. */
class Bench extends AlertBench {
  readonly dueAt = this.now + hours(14.5);

  constructor() {
    super();
    this.apply(WorkloadDeclared.of("db", { spec: specOf() }), this.scheduled(this.dueAt));
  }

  scheduled = (at: number): DomainEvent =>
    VolumeScheduleAdvanced.of(id, { kind: "backup", next: { schedule: { cron: "30 2 * * *", timeZone: "UTC" }, at } });

  backedUp = (backup = "b359aec7"): DomainEvent =>
    VolumeBackedUp.of(id, { location: "/backups", backup: { id: backup, at: this.now, bytes: 1, consistency: "frozen" } });

  /** Only the due time of the rule can wake the evaluator. */
  firesAt(time: number): boolean {
    this.pass();
    this.now = time;
    this.wait(10_000);
    return this.firing.includes(overdue);
  }
}

describe("a volume with a nightly schedule", () => {
  it("raises an alert and shows in health when a night's backup is six hours late, until one is made", () => {
    const bench = new Bench();
    bench.apply(bench.backedUp());
    expect(bench.firesAt(bench.dueAt + hours(5.9))).toBe(false);
    expect(bench.firesAt(bench.dueAt + hours(6))).toBe(true);
    expect(JSON.stringify(evaluateHealth(bench.world, 0).reasons)).toContain(
      `volume ${id} has had no good backup since 2026-11-21`,
    );
    bench.apply(bench.backedUp("0000000b"));
    expect(bench.firesAt(bench.now)).toBe(false);
  });

  it("raises it if its first backup hangs", () => {
    const bench = new Bench();
    const request = VolumeJobRequested.of(`${id}.00000001`, { task: { kind: "backup" }, tenant: null, dueAt: bench.dueAt });
    bench.apply(request, bench.scheduled(bench.dueAt + hours(24)));
    expect(bench.firesAt(bench.dueAt + hours(5.9))).toBe(false);
    expect(bench.firesAt(bench.dueAt + hours(6))).toBe(true);
  });

  it("raises it although it has a backup of a failed dump", () => {
    const bench = new Bench();
    const goodAt = bench.now;
    bench.apply(bench.backedUp());
    bench.now = bench.dueAt;
    const backup = { id: "0000000b", bytes: 1, addedBytes: 1, consistency: "frozen" } as const;
    bench.apply(
      VolumeJobRequested.of(`${id}.00000001`, { task: { kind: "backup" }, tenant: null, dueAt: bench.dueAt }),
      VolumeJobEnded.of(`${id}.00000001`, { state: "succeeded", outcome: { backup, hookWarning: "code 1" } }),
      bench.backedUp(backup.id),
    );
    expect(findLastBackupTime(bench.world, id)).toBe(goodAt);
    expect(bench.firesAt(bench.dueAt + hours(6))).toBe(true);
  });
});

it("a volume whose schedule is turned off raises none", () => {
  const bench = new Bench();
  bench.apply(bench.backedUp(), VolumeScheduleAdvanced.of(id, { kind: "backup", next: null }));
  expect(bench.firesAt(bench.dueAt + hours(100))).toBe(false);
});

it("a new schedule raises none for an old backup, until its own first one is missed", () => {
  const bench = new Bench();
  const dueAt = bench.dueAt + hours(240);
  bench.apply(bench.backedUp(), VolumeScheduleAdvanced.of(id, { kind: "backup", next: null }));
  bench.now += hours(240);
  bench.apply(bench.scheduled(dueAt));
  expect(bench.firesAt(bench.now)).toBe(false);
  bench.now = dueAt;
  bench.apply(
    VolumeJobRequested.of(`${id}.00000001`, { task: { kind: "backup" }, tenant: null, dueAt }),
    bench.scheduled(dueAt + hours(24)),
  );
  expect(bench.firesAt(dueAt + hours(5.9))).toBe(false);
  expect(bench.firesAt(dueAt + hours(6))).toBe(true);
});

it("the alert lasts when only the last of many failed jobs is on record", () => {
  const bench = new Bench();
  const dueAt = bench.dueAt + hours(240);
  bench.apply(bench.backedUp());
  bench.now = dueAt;
  bench.apply(
    VolumeJobRequested.of(`${id}.00000001`, { task: { kind: "backup" }, tenant: null, dueAt }),
    VolumeJobEnded.of(`${id}.00000001`, { state: "failed", outcome: { fault: "a disk is full" } }),
    bench.scheduled(dueAt + hours(24)),
  );
  expect(bench.firesAt(dueAt)).toBe(true);
});
