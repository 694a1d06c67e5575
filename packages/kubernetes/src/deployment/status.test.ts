import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { expect, it } from "vitest";
import { describeWorkload } from "./status.ts";

const instance = (slot: number, state: string) => ({
  name: `web.${slot}`,
  workload: "web",
  state,
  ready: state === "running",
  message: "",
});
const waitingFor = (instances: number) => ({ instances, reasons: [{ text: "volume: n2 is lost" }] });

function report(shown: object): string {
  const workload = { name: "web", spec: { labels: {} }, volumes: [], earlier: [], waiting: null, ready: 0, desired: 1, ...shown };
  const { state, reason, message } = describeWorkload(workload as unknown as WorkloadShown, false, "cluster");
  return `${state} ${reason}: ${message}`;
}

it("a machine on a lost node may still run, also while its successor waits for its volume", () => {
  const instances = [instance(0, "unknown")];
  expect(report({ state: "degraded", instances })).toBe("unknown NodeLost: 0 of 1 instances are ready; web.0 is unknown");
  expect(report({ state: "waiting", instances, waiting: waitingFor(1) })).toMatch(/^unknown NodeLost: .*volume: n2 is lost$/);
});

it("a lost node does not hide that another instance is known to be down", () => {
  const lost = instance(0, "unknown");
  expect(report({ state: "waiting", desired: 2, instances: [lost], waiting: waitingFor(2) })).toMatch(/^working Unschedulable/);
  expect(report({ state: "degraded", desired: 2, instances: [lost, instance(1, "failed")] })).toMatch(/^working Degraded/);
});

it("a scale-down counts no more ready instances than are wanted", () => {
  const instances = [instance(0, "running"), instance(1, "running")];
  expect(report({ state: "starting", ready: 2, desired: 0, instances })).toMatch(
    /: 0 of 0 instances are ready; 2 more being stopped$/,
  );
});
