/** A part of table.ts: the suites of packages/kubernetes. */
import type { Suite } from "./suite.ts";

export const kubernetesSuites: readonly Suite[] = [
  {
    name: "kubernetes",
    about: "the operator, the Cluster API provider and the CSI driver, against a real API server",
    process: ["packages/kubernetes/src", "packaging/kubernetes.process.test.ts"],
    covers: ["packages/kubernetes", "packaging/kubernetes.ts", "packages/core/src/sources", "packages/core/src/workloads/file"],
  },
  {
    name: "role-releases",
    about: "the launcher installs a role's charts with Helm, against a real API server",
    process: ["packages/kubernetes/src/testing/role-releases.process.test.ts"],
    covers: ["packages/node/src/agent/bundles/components/releases.ts", "packages/cli/src/bundles/gather/charts.ts"],
  },
  {
    name: "machine-addresses",
    about: "the addresses of a real guest, from DHCP and its guest agent to its AetherMachine",
    process: ["packages/kubernetes/src/cluster-api/addresses.process.test.ts"],
    covers: ["packages/kubernetes/src/cluster-api", "packages/kubernetes/src/deployment", "packages/core/src/workloads/network"],
    cost: "core",
  },
  {
    name: "csi",
    about: "the CSI driver's controller, with disks of a real guest",
    process: ["packages/kubernetes/src/csi/controller"],
    covers: [
      "packages/kubernetes/src/csi",
      "packages/kubernetes/src/aether",
      "packages/core/src/storage",
      "packages/node/src/agent/storage/drivers",
    ],
    cost: "core",
  },
  {
    name: "kubelet",
    about: "a real kubelet in an emulated machine, with the pods of the CSI driver and the operator",
    process: ["packages/kubernetes/src/csi/kubelet.process.test.ts"],
    covers: ["packages/kubernetes/src/csi", "packages/kubernetes/chart", "packaging/image.ts"],
    cost: "core",
  },
];
