/** A node knows a volume only by its id. People get its name. */
import { workloadConditions } from "@aether/core/internal/scheduling/workload/conditions";
import { snapshotOverflowed } from "@aether/core/internal/storage/volume/fault";
import { nameVolumesInAuction } from "@aether/core/internal/storage/volume/lacks";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { beforeEach, expect, it } from "vitest";
import { withDatabase } from "../alerts/testing/watched-site.ts";
import { WhySite } from "./testing/why-site.ts";

// Agents of earlier releases say the same.
const lack = "the data of volume db.0.data is missing";
const namedLack = "the data of volume shop/db.0.data is missing";

let site: WhySite;
let node: string;

beforeEach(async () => {
  site = new WhySite();
  await site.deploy(withDatabase);
  await site.pass(70_000);
  node = site.show("db").instances[0]!.node;
});

it("a bid without the volume's data names the volume in the cause, and in the alert's next step", async () => {
  await site.order("StopApplication", "shop");
  await site.pass(60_000);
  site.box(node).lacks = { "volume:folder:db.0.data": lack };
  await site.order("StartApplication", "shop");
  await site.pass(30_000);
  expect(await site.chain("shop/db")).toContain(`(${node}: ${namedLack})`);

  const unplaced = workloadConditions.find(({ name }) => name === "workload-unplaced")!;
  expect(unplaced.check(site.world.get(workloads, "db")!.row, "db", site.world, site.clock.now())).toMatchObject({
    summary: expect.stringContaining(namedLack),
    next: { command: "aether volume show shop/db.0.data" },
  });
});

it("a start without the volume's data names the volume", async () => {
  await site.fail("db", { phase: "restarting", message: lack });
  expect(site.show("db").instances[0]?.message).toBe(namedLack);
});

it("an overflowed snapshot's alert names its volume", () => {
  site.reportAgent(node, { poolFaults: [{ key: "lvm", name: "data", isLow: false, lostSnapshots: ["db.0.data@old"] }] });
  expect(
    snapshotOverflowed.check(site.world.get(volumes, "db.0.data")!.row, "db.0.data", site.world, site.clock.now()),
  ).toMatchObject({
    summary: expect.stringContaining("of volume shop/db.0.data on"),
    next: { command: "aether volume remove shop/db.0.data --snapshot old" },
  });
});

it("a volume that its node cannot delete has the cause beside its name, also in its workload", () => {
  site.reportAgent(node, { volumeFaults: [{ volume: "db.0.data", why: "EPERM: operation not permitted" }] });
  const shown = { fullName: "shop/db.0.data", fault: `on ${node}, EPERM: operation not permitted` };
  expect(showVolume(site.world, site.world.get(volumes, "db.0.data")!, site.clock.now())).toMatchObject(shown);
  expect(site.show("db").volumes).toMatchObject([shown]);
});

it("any words of a node get the volume's name, but a path on the node keeps the id", async () => {
  await site.fail("db", {
    phase: "restarting",
    message: "DRBD lacks writes of db.0.data. See /data/db.0.data and aether.db.0.data",
  });
  const named = "DRBD lacks writes of shop/db.0.data. See /data/db.0.data and aether.db.0.data";
  expect(site.show("db").instances[0]?.message).toBe(named);
  expect(await site.chain("shop/db")).toContain(named);
});

it("a rollback quotes the fault of a start with the volume's name, and records the placement", async () => {
  site.reportOf = ({ row }) =>
    row.workload === "db" && row.revision === 2 ? { phase: "restarting", restarts: 2, message: lack } : {};
  await site.deploy(withDatabase.replace('command = ["db"]', 'command = ["other"]'));
  await site.pass(60_000);
  const { reason, failedPlacement = "" } = site.deployment("db.2");
  expect(reason).toContain(namedLack);
  expect(site.world.get(placements, failedPlacement)?.row).toMatchObject({ workload: "db", revision: 2 });
});

it("an auction quotes a node that has not bid with the volume's name", () => {
  const event = { id: "db", others: [{ reason: "volume", nodes: 1, detail: `a1: ${lack}` }] };
  expect(nameVolumesInAuction(site.world, event).others[0]?.detail).toBe(`a1: ${namedLack}`);
});

it("a node gets the name of an instance's volume, again whenever its service changes", () => {
  const { id, row } = site.world.get(volumes, "db.0.data")!;
  expect([8, 9].map((level) => volumeView.render(row, level, site.world, id)?.fullName)).toEqual([undefined, "shop/db.0.data"]);
  expect(volumeView.followsRelated?.listIds(site.world, "db")).toEqual([id]);
});
