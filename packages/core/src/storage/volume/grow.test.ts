import { describe, expect, it } from "vitest";
import { placements } from "../../workloads/placement/state.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { GiB } from "../../workloads/spec/testing/specs.ts";
import { AttachmentBench } from "./testing/attachment-bench.ts";

function attached(): AttachmentBench {
  const bench = AttachmentBench.of();
  bench.ask("CreateVolume", "disk", { sizeBytes: GiB });
  bench.ask("AttachVolume", "disk", { instance: "db.0" });
  bench.settle();
  return bench;
}
const grow = (bench: AttachmentBench, size: number) => bench.ask("GrowVolume", "disk", { sizeBytes: size * GiB });
const orderIn = ({ world }: AttachmentBench) => world.by(placements, "disk", "disk")[0]?.row.disks?.[0];

describe("a standalone volume grows", () => {
  it("under its machine, which gets a new order for the same slot", () => {
    const bench = attached();
    const before = orderIn(bench)!;
    const reserved = sumAccount(bench.world, "node", "a1").reserved.diskBytes;
    expect([grow(bench, 3), grow(bench, 3)]).toEqual(["ok", "unchanged"]);
    bench.review();
    expect(bench.show()).toMatchObject({ sizeBytes: 3 * GiB, standalone: { attachment: { state: "attaching" } } });
    bench.settle();
    expect([bench.show()?.standalone?.attachment?.state, orderIn(bench)?.slot]).toEqual(["attached", before.slot]);
    expect(sumAccount(bench.world, "node", "a1").reserved.diskBytes - reserved).toBe(2 * GiB);
    expect([grow(bench, 3), grow(bench, 2)]).toEqual(["unchanged", expect.stringContaining("cannot shrink")]);
  });

  it("only when its node has the room, and is attached all the same meanwhile", () => {
    const bench = attached();
    bench.ask("DetachVolume", "disk");
    grow(bench, 500);
    bench.settle();
    bench.ask("AttachVolume", "disk", { instance: "db.0" });
    bench.settle();
    expect(bench.show()).toMatchObject({
      sizeBytes: GiB,
      standalone: { growingTo: 500 * GiB, delay: "a1: it has no room (disk)", attachment: { state: "attached" } },
    });
    grow(bench, 1);
    expect(bench.show()?.standalone).not.toHaveProperty("growingTo");
  });

  it("without taking back an order to unplug it", () => {
    const bench = attached();
    bench.isMounted = true;
    bench.ask("DetachVolume", "disk");
    grow(bench, 2);
    bench.settle();
    expect([orderIn(bench)?.unplug, bench.show()?.sizeBytes]).toEqual(["ask", GiB]);
    bench.isMounted = false;
    bench.settle();
    expect(bench.show()).toMatchObject({ sizeBytes: 2 * GiB, standalone: { attachment: null } });
  });

  it("within its tenant's quota, also when two ask at once", () => {
    const bench = AttachmentBench.of();
    bench.ask("SetTenant", "shop", { tenant: { vlan: null, quota: { diskBytes: 4 * GiB } } });
    for (const id of ["disk", "other"]) bench.ask("CreateVolume", id, { sizeBytes: GiB, tenant: "shop" });
    expect([grow(bench, 4), grow(bench, 3)]).toEqual([expect.stringContaining("with 4 GiB for this volume"), "ok"]);
    expect(bench.ask("GrowVolume", "other", { sizeBytes: 3 * GiB })).toBe("ok");
    bench.settle();
    expect(sumAccount(bench.world, "tenant", "shop").reserved.diskBytes).toBe(4 * GiB);
  });
});
