import { expect, it } from "vitest";
import { formatSummary, omitRepeatedWarnings, type NodeReport } from "./host-reports.ts";

const report: NodeReport = {
  name: "n1",
  isComplete: true,
  checks: [
    { name: "cgroups", state: "warning", found: "limits of memory are not enforced: the controller is off" },
    { name: "volume-moves", state: "warning", found: "rsync is not installed" },
    { name: "containers", state: "failed", found: "podman cannot start a container" },
    { name: "swap", state: "passed", found: "none" },
  ],
};
const warned = ["cgroups", "rsync", "containers"].map((check) => ({ host: "alpha", check }));

it("a bootstrap's summary counts the preflight's warnings without repeating them, and keeps a failure", () => {
  expect(formatSummary([report], [omitRepeatedWarnings(report, "alpha", warned)])).toBe(
    "host check: 1 passed, 1 failed, 2 warnings; for the remedies: aether node check\n  containers has failed: podman cannot start a container\n",
  );
});

it("a summary counts the checks that could not run, on each node", () => {
  const checks = [
    { name: "swap", state: "passed", found: "none" },
    { name: "cgroups", state: "unknown", found: "it could not run" },
  ] as const;
  expect(formatSummary(["n1", "n2"].map((name) => ({ name, isComplete: true, checks })))).toBe(
    "host check: 2 passed, 2 unknown; for the details: aether node check\n",
  );
});

it("a warning of one host hides nothing of another", () => {
  expect(omitRepeatedWarnings(report, "beta", warned)).toEqual(report);
});
