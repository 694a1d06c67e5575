/** A part of table.ts: the suites of packages/kubernetes. */
import type { Suite } from "./suite.ts";

export const kubernetesSuites: readonly Suite[] = [
  {
    name: "kubernetes",
    about: "the operator, the Cluster API provider and the CSI driver, against a real API server",
    process: ["packages/kubernetes/src"],
    covers: ["packages/kubernetes", "packages/core/src/sources", "packages/core/src/workloads/file"],
  },
];
