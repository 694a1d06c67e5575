import type { DeploymentShown } from "@aether/core/internal/delivery/application/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { expect, it } from "vitest";
import type { Following } from "./follow.ts";
import { formatUnfitNodes, giveUpIfUnrunnable } from "./unrunnable.ts";

function showDaemon(unfitNodes: number): WorkloadShown {
  const waiting = { reasons: [{ reason: "container", nodes: unfitNodes, text: "no engine" }] };
  return { name: "logs", spec: { type: "daemon" }, desired: 2, instances: [], waiting } as unknown as WorkloadShown;
}

function followWith(shown: WorkloadShown): Promise<void> {
  const call = { command: { path: ["deploy"] }, switched: () => false, duration: () => undefined };
  const following = { connection: { api: { call: async () => shown } }, call } as unknown as Following;
  return giveUpIfUnrunnable(following, { id: "logs.2", workload: "logs", state: "preparing" } as DeploymentShown);
}

it("a release with per_node is given up only if all nodes are unfit, and warns of fewer", async () => {
  await expect(followWith(showDaemon(2))).rejects.toThrow("no node can run it");
  await followWith(showDaemon(1));
  expect(formatUnfitNodes(showDaemon(1))).toBe("warning: logs does not run on every node: no engine\n");
});
