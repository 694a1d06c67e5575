/** Removals that a program repeats until they succeed, or that take several commands. The guard must let each of them end. */
import { expect, it } from "vitest";
import { RevokeAgent } from "../../cluster/agent/commands.ts";
import { RemoveService } from "../../delivery/application/commands.ts";
import { CreateVolume, DeleteVolume, PlaceVolume, ReportVolume } from "../../storage/volume/commands.ts";
import { VolumeBound, VolumeUsed } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { RemoveTenant, SetTenant } from "../../workloads/tenant/commands.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { ReconcileWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { serviceVolumeText, StakesBench, volumeText } from "../testing/stakes-bench.ts";

const ann = { name: "ann@shop", role: "operator" } as const;
const member = memberOf("n1");
const sizeBytes = 2 ** 30;

function withTenant(): StakesBench {
  const bench = new StakesBench();
  bench.must(SetTenant.unparsed("shop", { tenant: { quota: {}, vlan: null } }));
  return bench;
}

function reportDeletion(bench: StakesBench, id: string): void {
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "b", sequence: 1 };
  const state = { deleted: bench.world.get(volumes, id)?.row.index ?? 0 };
  bench.must(ReportVolume.of(id, { stamp, state }), { name: "a1", role: "agent" });
}

/** A volume as the CSI driver makes and deletes it: it is standalone, and the request has no `confirmVolumes`. */
function withDeletedClaim(): StakesBench {
  const bench = withTenant();
  bench.must(CreateVolume.of("claim", { sizeBytes }), ann);
  bench.apply([VolumeBound.of("claim", { node: "a1", driver: "folder", sizeBytes, tenant: "shop" }), VolumeUsed.of("claim", {})]);
  bench.must(DeleteVolume.of("claim", {}), ann);
  expect(bench.world.get(volumes, "claim")?.row).toMatchObject({ used: true, wanted: "deleted" });
  return bench;
}

it("a standalone volume with data goes when its agent has deleted it, also if the request is repeated", () => {
  const bench = withDeletedClaim();
  bench.must(DeleteVolume.of("claim", {}), ann);
  reportDeletion(bench, "claim");
  expect(bench.world.get(volumes, "claim")).toBeUndefined();
});

it("a standalone volume with data goes without a report when its node has gone", () => {
  const bench = withDeletedClaim();
  bench.must(RevokeAgent.of("a1", {}));
  bench.must(PlaceVolume.of("claim", { needs: [], bids: {} }), member);
  expect(bench.world.get(volumes, "claim")).toBeUndefined();
});

it("a tenant with data is removed by the steps that its refusals name, without any further consent", () => {
  const bench = withTenant();
  const tenant = 'tenant = "shop"\n';
  bench.run({
    "notes.toml": tenant + workloadText(volumeText()),
    "store.toml": tenant + blueprintText("store", serviceVolumeText(), "db"),
  });
  const kept = [...bench.world.all(volumes)];
  expect(kept.map(({ row }) => row)).toMatchObject([
    { tenant: "shop", used: true },
    { tenant: "shop", used: true },
  ]);
  const removal = RemoveTenant.of("shop", {});

  expect(bench.try(removal)).toMatchObject({ message: "tenant shop has applications" });
  bench.must(RemoveService.of("db", {}));
  bench.settle();

  expect(bench.try(removal)).toMatchObject({ message: "tenant shop has workloads" });
  const names = [...bench.world.all(workloads)].map(({ id }) => id);
  for (const name of names) bench.must(RemoveWorkload.of(name, { purge: true, volumes: true }));
  for (const name of names) bench.must(ReconcileWorkload.of(name, {}), member);
  for (const { id } of kept) reportDeletion(bench, id);
  for (const name of names) bench.must(ReconcileWorkload.of(name, {}), member);

  bench.must(removal);
  expect([bench.world.count(volumes), bench.world.count(tenants)]).toEqual([0, 0]);
});
