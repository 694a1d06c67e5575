import { agents } from "@aether/core/internal/cluster/agent/state";
import { clusters } from "@aether/core/internal/cluster/cluster/state";
import { services } from "@aether/core/internal/delivery/application/state";
import { byName } from "@aether/core/internal/kernel/world";
import { blueprintText } from "@aether/core/internal/sources/testing/apply-bench";
import { serviceVolumeText, StakesBench } from "@aether/core/internal/sources/testing/stakes-bench";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { expect, it } from "vitest";
import type { OpenedPlace } from "../../base/repository/open-place.ts";
import type { Recovery } from "./format.ts";
import { readBackedUpCluster } from "./read.ts";

it("a backup gives its volumes their names before there is a cluster to ask", async () => {
  const bench = new StakesBench();
  bench.run({ "shop.toml": blueprintText("shop", serviceVolumeText(), "db") });
  const rows = [
    { noun: clusters.name, stored: { id: "home", row: { name: "home" } } },
    ...[services, workloads, volumes].flatMap(({ name: noun }) =>
      Array.from(bench.world.all(byName(noun)), (stored) => ({ noun, stored })),
    ),
  ];
  const reader = { rows: () => rows, manifest: async () => ({ at: 0 }) };
  const old = await readBackedUpCluster({ name: "home" } as Recovery, { reader, commit: "" } as unknown as OpenedPlace);
  expect([...old.volumes.keys()].map(old.nameOfVolume)).toEqual(["shop/db.0.data"]);
});

it("a host that has joined by itself is no machine of the provider, and neither is its namesake", async () => {
  const nodes = [
    { id: "n1", managed: false, hostName: "home-n1" },
    { id: "a1", managed: true, hostName: "home-a1" },
    { id: "a2", managed: true, hostName: "debian" },
    { id: "attic", managed: false, hostName: "debian" },
  ];
  const rows = [
    { noun: clusters.name, stored: { id: "home", row: { name: "home" } } },
    ...nodes.map(({ id, managed, hostName }) => ({
      noun: agents.name,
      stored: { id, row: { managed, report: { state: { hostName } } } },
    })),
  ];
  const reader = { rows: () => rows, manifest: async () => ({ at: 0 }) };
  const old = await readBackedUpCluster({ name: "home" } as Recovery, { reader, commit: "" } as unknown as OpenedPlace);
  expect(old.machineHosts).toEqual(["home-n1", "home-a1"]);
});
