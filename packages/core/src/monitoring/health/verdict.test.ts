import { expect, it } from "vitest";
import { AlertBench, minutes } from "../alert-evaluation/testing/alert-bench.ts";
import { SilenceAlerts } from "../alert/commands.ts";
import { downFinding } from "../../cluster/member/down-finding.ts";
import { NodeDrained, NodeDrainStarted, NodeLost } from "../../cluster/member/events.ts";
import { OperationBench } from "../../maintenance/operation/testing/operation-bench.ts";
import { evaluateHealth } from "./verdict.ts";
import { noQuorumReason } from "./wording.ts";

const verdict = ({ world }: AlertBench, leader: string | null = "n1", ...unheard: readonly string[]) =>
  evaluateHealth(world, 1, { member: "n1", leader, unheard });

it("names a member that is not heard before any alert does, and once when there is one", () => {
  const bench = new AlertBench();
  expect(verdict(bench)).toMatchObject({ status: "healthy", headline: "3 of 3 voters answer, n1 leads" });
  const reasons = [
    { rule: "member-down", thing: { noun: "node", id: "n2" }, needsPerson: true, next: { command: "aether cluster start" } },
    { rule: "quorum-margin" },
  ];
  expect(verdict(bench, "n1", "n2")).toMatchObject({
    status: "critical",
    headline: "member n2 does not answer",
    reasons,
  });
  bench.apply(NodeLost.of("n2", {}));
  bench.wait(minutes(2));
  expect(bench.firing).toEqual(["quorum-margin:home critical", "member-down:n2 warning"]);
  expect(verdict(bench, "n1", "n2").reasons.map(({ alert }) => alert)).toEqual(["member-down:n2", "quorum-margin:home"]);
});

it("without a quorum offers no button, and no silence hides that", () => {
  const bench = new AlertBench();
  expect(verdict(bench, null, "n2", "n3").reasons.map(({ rule, action }) => [rule, action])).toEqual(
    ["no-quorum", "member-down", "member-down"].map((rule) => [rule, null]),
  );
  bench.do(SilenceAlerts.of("*:*", { forMs: 60_000, because: "" }));
  expect(verdict(bench, null, "n2", "n3")).toMatchObject({
    status: "down",
    headline: "no quorum: 1 of 3 voters answer, 2 needed",
  });
});

it("a silence refuses a reason of spaces", () => {
  expect(new AlertBench().try(SilenceAlerts.of("*:*", { forMs: 60_000, because: "  " }))).toMatchObject({ reason: "invalid" });
});

it("brings a member back as its kind of cluster does", () => {
  expect(downFinding("n2", "hetzner")).toMatchObject({
    next: { command: "aether node power n2 on" },
    action: { path: "/v1/nodes/n2/power" },
  });
  expect(downFinding("n2", "hetzner", false).next.command).toBe("aether cluster start");
  expect(downFinding("n2", "hosts").next).toEqual({
    when: "to bring it back, switch its machine on; if that runs already",
    command: "aether cluster start",
  });
  expect(downFinding("n2", "hosts").action).toBeUndefined();
});

it("without a quorum on own hosts, the servers come first and a recovery last", () => {
  const { next, remedies } = noQuorumReason({ voters: 3, needed: 2, answering: 1, holds: false }, true);
  expect(next.when).toMatch(/^first switch on the servers/);
  expect(remedies?.map(({ command }) => command)).toEqual(["aether cluster start", "aether cluster recover"]);
});

it("makes one reason of a rack, and none of what is silenced", () => {
  const bench = new AlertBench();
  const rack = Array.from({ length: 40 }, (_, at) => `r${at + 10}`);
  bench.join(rack);
  bench.lose(...rack);
  bench.pass();
  expect(verdict(bench).reasons).toMatchObject([
    { count: 40, alert: "node-lost:*", summary: "node r10 is lost; likewise r11, r12, r13 and 36 more (40 alerts)" },
  ]);
  bench.do(SilenceAlerts.of("*:r*", { forMs: 60_000, because: "" }));
  expect(verdict(bench)).toMatchObject({ status: "healthy", alerts: { warning: 0, silenced: 40 } });
});

it("names the outdated agents, and stays healthy", () => {
  const bench = new OperationBench(["new", "old"]);
  bench.report("old", { version: "0.5.0", level: 5 });
  expect(evaluateHealth(bench.world, 1)).toMatchObject({
    status: "healthy",
    notes: [expect.stringMatching(/outdated agents.*: old; run: aether cluster upgrade$/)],
  });
});

it("notes a drained node, and stays healthy", () => {
  const bench = new AlertBench();
  expect(verdict(bench).notes).toBeUndefined();
  bench.apply(NodeDrainStarted.of("n2", { reason: "" }), NodeDrained.of("n2", {}));
  expect(verdict(bench).status).toBe("healthy");
  expect(verdict(bench).notes).toContainEqual(expect.stringMatching(/^drained nodes take no instances: n2;/));
});
