/** The end of table.ts: suites that run whole systems under emulation. */
import { domains, type Suite } from "./suite.ts";

export const longSuites: readonly Suite[] = [
  {
    name: "browsers",
    about: "a day's work in the dashboard, from the reference application to a machine's migration, in Chromium and Firefox",
    cost: "alone",
    process: ["packages/cli/src/monitoring/dashboard-page/whole-day.process.test.ts"],
    covers: [
      "packages/node/page",
      "packages/node/src/monitoring/dashboard",
      "packages/cli/src/monitoring/dashboard-page/testing",
    ],
  },
  {
    name: "lab",
    about: "two emulated machines, from empty disks to nodes",
    cost: "alone",
    image: "lab",
    process: ["packages/cli/src/metal/lab", "packages/cli/src/metal/image/trial-boot.process.test.ts"],
    covers: [...domains("metal"), "packages/node/src/installer", "packages/node/src/host"],
  },
  {
    name: "rollouts",
    about: "an emulated machine through good and broken systems, and power cuts",
    cost: "alone",
    image: "lab",
    process: ["packages/cli/src/maintenance/rollout/in-lab.process.test.ts"],
    covers: [
      "packages/node/src/agent/maintenance/rollout",
      "packages/node/src/agent/maintenance/system-transfer",
      "packages/node/src/host/boot",
      "packages/cli/src/metal/image",
      "packages/cli/src/base/tools",
      "packages/cli/src/maintenance/rollout/testing",
      "docs/start/break-a-release.md",
    ],
  },
  {
    name: "compose-guest",
    about: "a Compose project of three services in an emulated Debian, under podman and under Docker",
    cost: "core",
    image: "guest",
    process: ["packages/cli/src/delivery/compose/guest.process.test.ts"],
    covers: ["packages/cli/src/delivery/compose", "packages/node/src/agent/workloads/runtime/container"],
  },
  {
    name: "openzfs",
    about: "disk drivers on real OpenZFS, LVM and NFS",
    cost: "core",
    image: "openzfs",
    process: ["packages/node/src/storage/replication/storage-guest.process.test.ts"],
    covers: [
      "packages/node/src/agent/storage",
      "packages/node/src/storage/replication/testing",
      "packages/node/src/testing/guest",
    ],
  },
  {
    name: "drbd",
    about: "the DRBD driver on a real kernel: rollbacks, stray resources, and two primaries",
    cost: "core",
    image: "drbd",
    process: ["packages/node/src/agent/storage/drbd"],
    covers: ["packages/core/src/storage/drbd", "packages/node/src/agent/storage/drbd", "packages/node/src/agent/storage/drivers"],
  },
  {
    name: "sites",
    about: "two guests with real DRBD and bonds get a second copy, lose their link, and fail over",
    cost: "alone",
    image: "drbd",
    process: ["packages/cli/src/sites/site.process.test.ts"],
    covers: [
      ...["core/src", "node/src/agent"].flatMap((at) => [`packages/${at}/storage/drbd`, `packages/${at}/sites`]),
      "packages/cli/src/sites/testing",
    ],
  },
  {
    name: "flips",
    about: "two guests flip a real bond under DRBD, while cables are pulled and agents, leaders and a box die",
    cost: "alone",
    image: "drbd",
    process: ["packages/cli/src/sites/bond-flip"],
    covers: ["core/src", "node/src/agent", "cli/src"].map((at) => `packages/${at}/sites/bond-flip`),
  },
  {
    name: "bundles",
    about: "three bare Debian guests without internet get their roles, drift, and are repaired",
    // It takes longer than CI has left after the suites that always run.
    when: "by-hand",
    cost: "alone",
    image: "debian",
    process: ["packages/cli/src/bundles/guests.process.test.ts"],
    covers: [
      ...domains("bundles"),
      "packages/node/src/host/role-bundle",
      "packages/cli/src/cluster/claim",
      "docs/start/three-hosts-offline.md",
    ],
  },
];
