import { expect, it } from "vitest";
import { MigrationBench } from "../../migration/vm/testing/migration-bench.ts";
import { imageUploaded, localVolume, machineTemplate } from "../../migration/vm/testing/machine.ts";
import { volumes } from "../../storage/volume/state.ts";
import { workloads } from "../workload/state.ts";
import { DeleteArtifact } from "./commands.ts";
import { isInUse } from "./state.ts";

it("a machine lets go of its image when its root volume has data, and needs it again for another instance", () => {
  const bench = new MigrationBench({ ...machineTemplate, volumes: [{ ...localVolume, path: "/" }] });
  const { spec } = bench.world.get(workloads, "db")!.row;
  expect(bench.try(DeleteArtifact.of(imageUploaded.id, {}))).not.toHaveProperty("rejected");
  const declare = (changes: object) => bench.try({ type: "DeclareWorkload", id: "db", spec: { ...spec, ...changes } });
  expect(declare({ labels: { a: "b" } })).not.toHaveProperty("rejected");
  expect(declare({ replicas: 2 })).toMatchObject({ reason: "not_found" });
});

it("a machine keeps its image while its agent is outdated", () => {
  const bench = new MigrationBench({ ...machineTemplate, volumes: [{ ...localVolume, path: "/" }] });
  const { node } = [...bench.world.all(volumes)][0]!.row;
  const stamp = { epoch: { generation: 1, index: 1_000_000 }, boot: "boot", sequence: 1_000_000 };
  const state = { version: "0.6.0", level: 6, running: 1, strays: [], refused: [], obeys: null };
  expect(bench.try({ type: "ReportAgent", id: node, stamp, state }, { name: node, role: "agent" })).not.toHaveProperty(
    "rejected",
  );
  expect(isInUse(bench.world, imageUploaded.id)).toBe(true);
});

it("a root disk that is no volume needs its image for ever", () => {
  const bench = new MigrationBench({ ...machineTemplate, volumes: [localVolume] });
  expect(isInUse(bench.world, imageUploaded.id)).toBe(true);
});
