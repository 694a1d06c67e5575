import { describe, expect, it } from "vitest";
import { fences } from "../../fencing/fence/state.ts";
import { operators } from "../../identity/operator/state.ts";
import { MemoryWorld } from "../../kernel/memory-world.ts";
import { rewoundRows } from "../../kernel/time-rewind.ts";
import { registry } from "../../registry.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { logTimeAhead } from "./conditions.ts";
import { LogTimeAhead, LogTimeRewound } from "./events.ts";
import { timeRules } from "./repair-time.ts";
import { clusters } from "./state.ts";

const dayMs = 86_400_000;
const to = Date.UTC(2027, 0, 1);
const from = to + 365 * dayMs;
const rewind = LogTimeRewound.of("home", { from, to, rules: timeRules, opaque: [] });

/** A row that was last written while the log's time stood still, as it is after the repair. */
function repaired(noun: string, row: object): unknown {
  const tables = [{ name: noun }];
  const world = new MemoryWorld(tables);
  world.put(noun, { id: "thing", version: 1, index: 1, at: from, row });
  return [...rewoundRows(rewind, world, tables)][0]?.stored.row;
}

describe("the repair of the log's time", () => {
  it("makes a moment just past, leaves a deadline the span that it had, and touches no size", () => {
    const row = { since: from, steps: [{ at: to - dayMs }], notBefore: from + 17_000, bytes: from };
    expect(repaired(fences.name, row)).toEqual({
      since: to - 1,
      steps: [{ at: to - dayMs }],
      notBefore: to + 17_000,
      bytes: from,
    });
  });

  it("brings no purge nearer than a removal at that moment would", () => {
    expect(repaired("workload", { purgeAt: from + dayMs })).toEqual({ purgeAt: to + 7 * dayMs });
    expect(repaired("workload", { purgeAt: to + 6 * dayMs })).toEqual({ purgeAt: to + 6 * dayMs });
  });

  it("does not delete the data that a restore has kept", () => {
    const dueOf = (keptUntil: number) => {
      const row = { next: { backup: null, snapshot: null }, snapshots: [{ keptUntil }] };
      return registry.noun("volume-backup")?.due?.(repaired("volume-backup", row));
    };
    expect(dueOf(to + dayMs / 2)).toBe(to + dayMs / 2);
    expect(dueOf(from + dayMs / 2)).toBe(to + dayMs);
  });

  it("makes a volume's backup due at once", () => {
    const row = { next: { backup: { at: from + dayMs }, snapshot: null }, snapshots: [] };
    expect(registry.noun("volume-backup")?.due?.(repaired("volume-backup", row))).toBe(to);
  });

  it("locks nobody out, and does not turn a day's access into a year's", () => {
    expect(repaired(operators.name, { until: to + 30 * dayMs })).toEqual({ until: to + 30 * dayMs });
    expect(repaired(operators.name, { until: from + dayMs })).toEqual({ until: to + dayMs });
  });

  it("keeps the dates that a certificate bears", () => {
    const row = { issued: { notBefore: from, notAfter: from + dayMs } };
    expect(repaired("certificate", row)).toEqual(row);
  });

  it("has a rule for each time that an event carries, and none for a noun that does not exist", () => {
    // These are dates of certificates and keys, or rows keep them under another key.
    const exempt = new Set(["notBefore", "notAfter", "validAfter", "validBefore", "next", "from", "to"]);
    const unruled = registry.nouns.flatMap(({ name: noun, events }) =>
      events
        .flatMap(({ fields = [] }) => fields)
        .filter(({ name, isTime }) => isTime && !exempt.has(name))
        .filter(({ name }) => !timeRules.some((rule) => rule.field === name && (rule.noun === null || rule.noun === noun)))
        .map(({ name }) => `${noun}.${name}`),
    );
    expect(unruled).toEqual([]);
    expect(timeRules.filter(({ noun }) => noun !== null && registry.noun(noun) === undefined)).toEqual([]);
  });

  it("is named by the alert, and ends it", () => {
    const { world } = readyCluster(1);
    const finding = () => logTimeAhead.check(world.get(clusters, "home")?.row ?? expect.unreachable(), "home", world, to);
    world.apply([LogTimeAhead.of("home", { clock: to })], { at: from });
    expect(finding()).toMatchObject({ severity: "critical", next: { command: "aether cluster repair-time" } });
    world.apply([rewind], { at: to });
    expect(finding()).toBeNull();
  });
});
