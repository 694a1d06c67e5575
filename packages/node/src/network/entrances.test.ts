/** When enforcing, an entrance reaches instances only through its node's router. */
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { networkConditions } from "@aether/core/internal/network/status/conditions";
import { expect, it } from "vitest";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { NetworkBench } from "./testing/network-bench.ts";

const unavailable = { state: "unavailable", why: "the package nftables is not installed" };

function open({ market }: NetworkBench, id: string, httpPort = 80): string {
  const answer = market.try({ type: "OpenEntrance", id, settings: { ...defaultSettings, httpPort } });
  return answer.ok ? "accepted" : answer.rejection.message;
}

it.each([
  [
    "enforcing",
    unavailable,
    `an entrance on a would reach no instance, because that node is not in the private network: ${unavailable.why}`,
  ],
  ["enforcing", { state: "loopback" }, "accepted"],
  ["counting", unavailable, "accepted"],
] as const)("when %s, an entrance is opened on a node that reports %j: %s", async (mode, report, outcome) => {
  const bench = await new NetworkBench(new Market("a")).start({ mode });
  bench.market.receipt("a", "ReportNetworkNode", "a", report);
  expect(open(bench, "a")).toBe(outcome);
});

it("an entrance whose node loses its router raises a critical alert, and may still be changed", async () => {
  const bench = await new NetworkBench(new Market("a")).start();
  expect(open(bench, "a")).toBe("accepted");
  bench.market.receipt("a", "ReportNetworkNode", "a", unavailable);
  const condition = networkConditions.find(({ name }) => name === "network-unavailable");
  expect(condition?.check(bench.node("a")!, "a", bench.market.world, 0)).toMatchObject({
    severity: "critical",
    summary: `a is not in the private network, so its entrance reaches no instance: ${unavailable.why}`,
  });
  expect(open(bench, "a", 8080)).toBe("accepted");
});
