import { expect, it, vi } from "vitest";
import { listInputs } from "@aether/core/internal/scheduling/plan/succession";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { loadAhead, type LoadSources } from "./load-ahead.ts";

const plain = { command: [], environment: {}, files: [], volumes: [], mounts: [], ports: [] };

it.for([
  ["container", { kind: "container", image: { reference: "redis" } }],
  ["qemu", { kind: "vm", vm: { engine: "qemu" } }],
  ["tpm", { kind: "vm", vm: { engine: "qemu", tpm: true } }],
  ["program:/usr/bin/unshare", { kind: "process", volumes: [{ name: "data", readOnly: true }] }],
] as const)("a successor is not ready on a node that fails the trial of %s after its bid", async ([broken, template]) => {
  const inputs = listInputs({ template: { ...plain, ...template } } as unknown as WorkloadSpec);
  const containers = vi.fn<LoadSources["runtimes"]["containers"]>();
  const sources: LoadSources = {
    dataDir: "/dev/null",
    runtimes: { containers },
    fetchArtifact: async () => "",
    lackOf: async (need) => (need === broken ? "the trial has failed" : null),
  };
  const order = { artifacts: [], secrets: [], ...inputs, index: 1, tenant: null };
  await expect(loadAhead(sources, "db.0", order, new AbortController().signal)).rejects.toThrow("the trial has failed");
  expect(containers).not.toHaveBeenCalled();
});
