import { describe, expect, it } from "vitest";
import { AgentRevoked } from "../../cluster/agent/events.ts";
import { RemoveAlertRule, SetAlertRule } from "../alert-rule/commands.ts";
import { faultsOfMember } from "../alert-rule/member-faults.ts";
import { showFiring, showHistory } from "../alert/show.ts";
import { SetSetting } from "../../cluster/setting/commands.ts";
import { SetThreshold, UnsetThreshold } from "../threshold/commands.ts";
import { alerts } from "../alert/state.ts";
import { AlertBench, minutes } from "./testing/alert-bench.ts";

function benchOf(...names: readonly string[]): AlertBench {
  const bench = new AlertBench();
  bench.join(names);
  return bench;
}

const disk = (percent: number) => ({ a1: { disk: percent } });
const namesUpTo = (count: number): string[] => Array.from({ length: count }, (_, at) => `a${at}`);

describe("a threshold", () => {
  it("fires when it has been passed for its time, and not for a peak", () => {
    const bench = benchOf("a1");
    bench.wait(minutes(4), disk(85));
    bench.wait(10_000, disk(79));
    bench.wait(minutes(5), disk(85));
    expect(bench.firing).toEqual([]);
    bench.wait(10_000, disk(85));
    expect(showFiring(bench.world)).toMatchObject([
      {
        id: "disk:a1",
        severity: "warning",
        summary: "disk use of a1 has reached 85% (limit 80%)",
        next: { command: "aether node top a1" },
      },
    ]);
  });

  it("of CPU leads to the instances that use it", () => {
    const bench = benchOf("a1");
    bench.wait(minutes(30), { a1: { cpu: 99 } });
    expect(showFiring(bench.world)).toMatchObject([{ next: { command: "aether workload top --node a1" } }]);
  });

  it("becomes critical, and comes back through the band of each level", () => {
    const bench = benchOf("a1");
    const after = (percent: number) => (bench.wait(minutes(6), disk(percent)), bench.firing.join());
    expect([85, 91, 88.5, 87, 78.5, 77, 79].map(after)).toEqual([
      ...["warning", "critical", "critical", "warning", "warning"].map((is) => `disk:a1 ${is}`),
      "",
      "",
    ]);
    expect(showHistory(bench.world, "disk:*", 9)).toMatchObject([{ severity: "critical", resolved: { why: "well" } }]);
  });

  it("is neither resolved nor raised by missing samples, but resolved when its node is gone", () => {
    const bench = benchOf("a1", "a2");
    bench.wait(minutes(6), disk(95));
    bench.wait(10_000, { a1: { disk: 10 }, a2: { disk: 95 } });
    bench.wait(minutes(20), { a1: {}, a2: {} });
    bench.wait(10_000, { a1: { disk: 10 }, a2: { disk: 95 } });
    expect(bench.firing).toEqual(["disk:a1 critical"]);
    bench.apply(AgentRevoked.of("a1", { reason: "" }));
    bench.pass();
    expect(showHistory(bench.world, "disk:*", 9)).toMatchObject([{ id: "disk:a1", resolved: { why: "gone" } }]);
  });

  it("counts no samples of an earlier node of its name, also on a member that did not lead when that one went", () => {
    const bench = benchOf("a1");
    bench.wait(minutes(4), disk(95));
    bench.apply(AgentRevoked.of("a1", { reason: "" }));
    bench.evaluator.notice({ changed: new Set(["agent/a1"]), sweep: false }, bench.now, bench.now);
    bench.join(["a1"]);
    const after = (ms: number) => (bench.wait(ms, disk(95)), bench.firing);
    expect([after(minutes(2)), after(minutes(4))]).toEqual([[], ["disk:a1 critical"]]);
  });

  it("stays as it is for a judge without memory, and when the clock steps", () => {
    const bench = benchOf("a1", "a2");
    bench.wait(minutes(6), disk(85));
    bench.forget();
    bench.wait(10_000, { a1: { disk: 79 }, a2: { disk: 85 } });
    bench.now += minutes(60);
    bench.stepped = minutes(60);
    bench.wait(minutes(2), { a1: { disk: 79 }, a2: { disk: 85 } });
    expect(bench.written.flat().filter(({ id }) => id.startsWith("disk:"))).toHaveLength(1);
  });

  it("is the node's own, else its label's, its class's, its pool's, or the setting", () => {
    const bench = new AlertBench();
    bench.join(["a1"], { pool: "p", class: "c", labels: { rack: "r 1" } });
    bench.do(SetSetting.of("disk_warning", { value: 0.55 }));
    bench.rule("disk", { forMs: 0, clearMs: 0, band: 0 });
    const scopes = ["node:a1", "label:rack=r 1", "class:c", "pool:p"];
    for (const [at, scope] of scopes.entries()) bench.do(SetThreshold.of(scope, { key: "disk_warning", value: (at + 1) / 10 }));
    const limits = [...scopes, null].map((scope) => {
      bench.wait(minutes(5), disk(0));
      bench.wait(10_000, disk(55));
      if (scope !== null) bench.do(UnsetThreshold.of(scope, { key: "disk_warning" }));
      return showFiring(bench.world)[0]?.summary.replace(/.*limit /, "");
    });
    expect(limits).toEqual(["10%)", "20%)", "30%)", "40%)", "55%)"]);
    expect(bench.try(SetThreshold.of("pool:p", { key: "disk_warning", value: 0.95 }))).toMatchObject({ reason: "conflict" });
  });
});

describe("other rules", () => {
  it("a rate fires on a change within its time, not on a level", () => {
    const bench = benchOf("a1", "a2");
    bench.rule("leak", { kind: "rises", measure: "swap", warning: 10, overMs: minutes(10), forMs: 0 });
    for (let minute = 0; minute < 14; minute++)
      bench.wait(minutes(1), { a1: { swap: 2 * minute }, a2: { swap: 80 + minute / 2 } });
    expect(bench.firing).toEqual(["leak:a1 warning"]);
    bench.wait(minutes(12), { a1: { swap: 26 }, a2: { swap: 87 } });
    expect(bench.firing).toEqual([]);
  });

  it("a rate whose band is as large as its level ends when the change does", () => {
    const bench = benchOf("a1");
    bench.rule("leak", { kind: "rises", measure: "swap", warning: 5, band: 5, overMs: minutes(10), forMs: 0 });
    for (let minute = 0; minute < 14; minute++) bench.wait(minutes(1), { a1: { swap: minute } });
    expect(bench.firing).toEqual(["leak:a1 warning"]);
    bench.wait(minutes(15), { a1: { swap: 13 } });
    expect(bench.firing).toEqual([]);
  });

  it("a lower limit holds for its group only", () => {
    const bench = benchOf("a1");
    bench.join(["b1"], { pool: "cold" });
    bench.rule("frost", { kind: "below", measure: "temperature", warning: 5, critical: -5, forMs: 0, scope: "pool:cold" });
    bench.wait(10_000, { a1: { temperature: -9 }, b1: { temperature: -9 } });
    expect(bench.firing).toEqual(["frost:b1 critical"]);
  });

  it("an absence needs a node that answers, and a round that all members took part in", () => {
    const bench = benchOf("a1", "a2", "a3");
    bench.rule("node-lost", { enabled: false });
    bench.lose("a3");
    bench.wait(minutes(6), { a1: {} }, false);
    expect(bench.firing).toEqual([]);
    bench.wait(minutes(6), { a1: {} });
    expect(bench.firing).toEqual(["telemetry-absent:a2 warning"]);
  });

  it("a condition can be used again for some subjects, and ends with its rule", () => {
    const bench = benchOf("db1", "web1");
    bench.rule("db", { kind: "condition", condition: "node-lost", subjects: "db*", severity: "critical", forMs: 30_000 });
    bench.lose("db1", "web1");
    bench.wait(20_000);
    expect(bench.firing).toEqual(["node-lost:db1 warning", "node-lost:web1 warning"]);
    bench.rule("node-lost", { enabled: false });
    bench.wait(30_000);
    expect(bench.firing).toEqual(["db:db1 critical"]);
    bench.do(RemoveAlertRule.of("db", {}));
    bench.pass();
    expect(bench.firing).toEqual([]);
  });

  it("what a member says of itself holds while it is silent", () => {
    const bench = new AlertBench();
    const says = (reports: Record<string, number>) => {
      bench.pass();
      bench.evaluator.takeReports(
        new Map(Object.entries(reports).map(([node, clockOffMs]) => [node, faultsOfMember({ node, clockOffMs }, 0)])),
        bench.now,
      );
      bench.wait(minutes(2));
      return bench.firing.join();
    };
    expect([says({ n1: 0, n2: -3_000 }), says({ n1: 0 }), says({ n1: 0, n2: 0 })]).toEqual([
      "clock-wrong:n2 warning",
      "clock-wrong:n2 warning",
      "",
    ]);
  });

  it.each([
    ["hot", { forMs: 0 }, "must say what it watches"],
    ["hot", { kind: "above", measure: "cpu" }, "needs a level"],
    ["hot", { kind: "above", measure: "cpu", warning: 9, critical: 8 }, "warning must come before"],
    ["hot", { kind: "rises", measure: "cpu", warning: 9 }, "needs the time"],
    ["hot", { kind: "condition", condition: "nonsense" }, "node-lost"],
    ["node-lost", { band: 1 }, "has no band"],
    ["cpu", { warning: 50 }, "are thresholds"],
    ["cpu", { measure: "swap" }, "is built in"],
  ] as const)("refuses %s with %j", (name, settings, words) => {
    expect(new AlertBench().try(SetAlertRule.of(name, { settings }))).toMatchObject({
      message: expect.stringContaining(words) as string,
    });
  });
});

describe("the log", () => {
  it("gets few events from a node that comes and goes for two hours", () => {
    const bench = benchOf("a1");
    for (let turn = 0; turn < 120; turn++) {
      bench.lose("a1");
      bench.wait(30_000);
      bench.bringBack("a1");
      bench.wait(30_000);
    }
    expect(bench.written).toHaveLength(7);
    expect(showFiring(bench.world)).toMatchObject([{ flapping: true }]);
    bench.wait(minutes(2));
    expect(bench.firing).toEqual([]);
  });

  it("gets about a hundred events from 5,000 lost nodes, and forgets none of them", () => {
    const names = namesUpTo(5_000);
    const bench = benchOf(...names);
    const count = () => showFiring(bench.world).reduce((sum, alert) => sum + alert.count, 0);
    bench.lose(...names);
    bench.wait(minutes(2));
    expect([count(), bench.firing.length]).toEqual([5_000, 101]);

    bench.bringBack(...names.slice(0, 4_000));
    bench.forget();
    bench.wait(minutes(2));
    expect(count()).toBe(1_000);
    bench.bringBack(...names.slice(4_000));
    bench.wait(minutes(2));
    expect(bench.firing).toEqual([]);
    expect(bench.written.flat().length).toBeLessThan(210);
  });

  it("costs a pass what changed", () => {
    const bench = benchOf(...namesUpTo(1_000));
    bench.wait(minutes(1));
    bench.reads = 0;
    bench.lose("a7");
    bench.wait(minutes(1));
    expect(bench.firing).toEqual(["node-lost:a7 warning"]);
    expect(bench.reads).toBeLessThan(40);
  });

  it("forgets an alert a week after its end", () => {
    const bench = benchOf("a1");
    bench.lose("a1");
    bench.pass();
    bench.bringBack("a1");
    bench.pass();
    const kept = (days: number) => ((bench.now += days * 86_400_000), bench.pass(), bench.world.count(alerts));
    expect([kept(6), kept(1)]).toEqual([1, 0]);
  });
});
