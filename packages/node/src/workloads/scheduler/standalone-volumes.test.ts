/** Standalone volumes under the real controllers. */
import { operator } from "@aether/core/internal/testing/rules-bench";
import { VolumeJobForgotten } from "@aether/core/internal/storage/job/events";
import { VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { MachineMarket } from "./testing/machines.ts";

it.each([{ volume: "disk" }, { from: "old" }])(
  "of two workloads in one batch of auctions, one gets a volume: %o",
  async (named) => {
    const m = new MachineMarket("a1", "a2");
    m.must("CreateVolume", "disk", { sizeBytes: GiB });
    for (const name of ["one", "two"])
      m.declare(name, {}, { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder", ...named }] });
    await m.pass();
    expect([m.events("PlacementMade").length, m.why("two")?.join()]).toEqual([1, expect.stringContaining("has one writer")]);
  },
);

it("a tenant gets the events of its standalone volumes, and of no earlier one of that name", () => {
  const m = new MachineMarket("a1");
  for (const id of ["shop", "blog"]) m.must("SetTenant", id, { tenant: { vlan: null, quota: {} } });
  m.must("CreateVolume", "disk", { sizeBytes: GiB, tenant: "shop" });
  const events = [VolumeUsed.of("disk", {}), VolumeJobForgotten.of("disk.0123abcd", {})];
  const seen = (name: string, index = m.world.index) => ownEvents(m.world, { ...operator, name }, index, events);
  expect([seen("ann@shop"), seen("bob@blog"), seen("ann@shop", m.world.index - 1)]).toEqual([events, [], []]);
});

it("a node is told a standalone volume's tenant, so that it deletes no other's data", () => {
  const m = new MachineMarket("a1");
  m.must("SetTenant", "shop", { tenant: { vlan: null, quota: {} } });
  m.must("CreateVolume", "disk", { sizeBytes: GiB, tenant: "shop" });
  expect(volumeView.render(m.world.get(volumes, "disk")!.row, 6, m.world)).toMatchObject({ tenant: "shop" });
});
