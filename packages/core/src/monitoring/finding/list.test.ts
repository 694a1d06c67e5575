import { expect, it } from "vitest";
import { DisruptionBegun } from "../../cluster/disruption/events.ts";
import { NodeLost, NodeSuspected } from "../../cluster/member/events.ts";
import { samples as operatorSamples } from "../../identity/operator/testing/samples.ts";
import { argumentsOf } from "../../kernel/remedy.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import { registry } from "../../registry.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { ExplainAlert } from "../alert/commands.ts";
import { AlertExplained, AlertRaised } from "../alert/events.ts";
import { said, samples } from "../alert/testing/samples.ts";
import { AlertBench, minutes } from "../alert-evaluation/testing/alert-bench.ts";
import { AlertRuleSet } from "../alert-rule/events.ts";
import { collectConditions } from "../alert-rule/rules.ts";
import { evaluateHealth } from "../health/verdict.ts";
import { findingsOf, listFindings } from "./list.ts";

it("findings are ordered by their effect, and those with one cause stand together", () => {
  const { world } = new AlertBench();
  const raised = [
    ["cpu:a1", "other", null],
    ["backup:home", "redundancy", null],
    ["agent:a2", "other", "node/a2"],
    ["route:web", "visitors", "service/db"],
    ["service:db", "visitors", "service/db"],
    ["volume:files", "data", "node/a2"],
  ] as const;
  for (const [id, effect, origin] of raised) {
    const severity = effect === "other" ? "critical" : "warning";
    const detail = { effect, origin, remedies: [said.next] };
    world.apply([AlertRaised.of(id, { ...said, summary: id, severity, noun: "agent", silenced: false, detail })]);
  }
  const order = ["volume:files", "agent:a2", "service:db", "route:web", "backup:home", "cpu:a1"];
  expect(listFindings(world, operator).map(({ id }) => id)).toEqual(order);
  expect(evaluateHealth(world, 1)).toMatchObject({
    headline: "volume:files (and 3 more)",
    reasons: order.map((alert) => ({ alert })),
  });
});

it("a finding is pending at first, and then keeps its onset and its cause in its row until it ends", () => {
  const bench = new AlertBench();
  const ofNode = () => findingsOf(bench.world, collectConditions(registry.nouns), { noun: "agent", id: "a1" }, bench.now);
  const { cause } = samples.find((event) => event.type === AlertExplained.type)!;
  bench.rule("node-lost", { forMs: minutes(1) });
  bench.join(["a1"]);
  bench.lose("a1");
  expect(ofNode()).toMatchObject([{ id: "node-lost:a1", state: "pending" }]);
  bench.wait(70_000);
  const since = bench.now;
  const explain = () => bench.do(ExplainAlert.of("node-lost:a1", { since, cause }), memberOf("n1"));
  explain();
  bench.forget();
  bench.wait(minutes(2));
  expect(ofNode()).toMatchObject([{ state: "firing", onset: since - minutes(1), cause }]);
  bench.bringBack("a1");
  bench.wait(10_000);
  bench.lose("a1");
  bench.wait(minutes(2));
  explain();
  expect(ofNode()).toMatchObject([{ state: "firing", cause: null }]);
  bench.rule("node-lost", { enabled: false });
  bench.pass();
  expect(ofNode()).toEqual([]);
});

it("what time alone raises and ends needs no sweep", () => {
  const bench = new AlertBench();
  const weekMs = minutes(7 * 24 * 60);
  bench.rule("access-ending", { forMs: 0 });
  const added = operatorSamples.find(({ type }) => type === "OperatorAdded")!;
  bench.apply({ ...added, renews: true, until: bench.now + weekMs + 90_000 });
  bench.wait(80_000);
  expect(bench.firing).toEqual([]);
  expect(bench.evaluator.dueAt(true) - bench.now).toBe(10_001);
  bench.wait(20_000);
  expect(bench.firing).toEqual([`access-ending:${added.id} warning`]);
  bench.now += weekMs;
  bench.pass();
  expect(bench.firing).toEqual([]);
});

it("a member that is being replaced raises no alert, and is only a warning of health", () => {
  const bench = new AlertBench();
  const disruption = { purpose: "replace", node: "n3", by: "ops", until: bench.now + minutes(10) } as const;
  bench.apply(DisruptionBegun.of("members", disruption), NodeSuspected.of("n3", {}), NodeLost.of("n3", {}));
  bench.wait(minutes(5));
  expect(bench.firing).toEqual([]);
  expect(evaluateHealth(bench.world, 1, { member: "n1", leader: "n1", unheard: ["n3"] }).status).toBe("warning");
});

it("an operator's rule keeps a name that a later release gives to a built-in one", () => {
  const bench = new AlertBench();
  const settings = { kind: "condition", condition: "node-lost" } as const;
  bench.apply(AlertRuleSet.of("route-failing", { settings }));
  bench.rule("route-failing", { ...settings, severity: "critical" });
  bench.join(["a1"]);
  bench.lose("a1");
  bench.pass();
  expect(bench.firing).toContain("route-failing:a1 critical");
});

it("a remedy's arguments are the words that its command quotes", () => {
  const words = ["aether", "*.example.com", "it's $1", "", "a\\b"];
  expect(argumentsOf(words.map(shellWord).join(" "))).toEqual(words);
});
