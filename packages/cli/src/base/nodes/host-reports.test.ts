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

it("a bootstrap's summary does not repeat the preflight's warnings, and keeps a failure", () => {
  expect(formatSummary([omitRepeatedWarnings(report, "alpha", warned)])).toBe(
    "host check: 1 passed, 1 failed; for the remedies: aether node check\n  containers has failed: podman cannot start a container\n",
  );
});

it("a warning of one host hides nothing of another", () => {
  expect(omitRepeatedWarnings(report, "beta", warned)).toEqual(report);
});
