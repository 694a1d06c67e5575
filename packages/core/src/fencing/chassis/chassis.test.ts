import { expect, it } from "vitest";
import type { DomainEvent } from "../../kernel/event.ts";
import { memberOf, operator, readyCluster } from "../../testing/rules-bench.ts";
import { chassisBackup } from "./backup.ts";
import { ChangeChassisVlans, OrderChassisChange, RecordChassis, RemoveChassis, SetChassis } from "./commands.ts";
import type { Manager } from "./events.ts";
import { parseRanges, range, rangesText } from "./ranges.ts";
import { chassisTable, type ChassisRow } from "./state.ts";
import { manager } from "./testing/samples.ts";

function start() {
  const bench = readyCluster(1);
  const row = () => bench.world.get(chassisTable, "c1")?.row as ChassisRow;
  const set = (changes: Partial<Manager>, id = "c1") => bench.outcome(SetChassis.of(id, { manager: { ...manager, ...changes } }));
  const want = (add: number[], slot = 1) => bench.outcome(ChangeChassisVlans.of("c1", { slots: [slot], add, remove: [] }));
  const intend = (add: number[], remove: number[] = [], order = row().order) =>
    bench.outcome(OrderChassisChange.of("c1", { order, slot: 1, trunk: "t", add, remove }), memberOf("n1"));
  set({});
  return { bench, row, set, want, intend };
}

it("refuses VLANs that it cannot set, and a second name for an enclosure", () => {
  const { set, want } = start();
  expect([want(range(1, 128)), want([129])]).toEqual([["ChassisVlansWanted"], "too_large"]);
  expect([set({}, "c2"), set({ vendor: "lenovo" })]).toEqual(["conflict", "conflict"]);
  for (const vendor of ["dell", "lenovo"] as const)
    expect([set({ vendor, ports: [] }), want([20])]).toEqual([["ChassisSet"], "conflict"]);
});

it("takes no intent or receipt of an earlier order, and no intent to remove another's VLAN", () => {
  const { bench, row, want, intend } = start();
  const { order } = row();
  want([20]);
  expect([intend([20], [], order), intend([], [10]), intend([20])]).toEqual([[], [], ["ChassisChangeOrdered"]]);
  expect(bench.outcome(RecordChassis.of("c1", { seen: { order, fault: null, slots: [] } }), memberOf("n1"))).toEqual([]);
});

it("leaves its VLANs behind only by force", () => {
  const { bench, set, intend } = start();
  intend([20]);
  expect([set({ ports: ["other"] }), set({ ports: ["tenants", "other"] })]).toEqual(["conflict", ["ChassisSet"]]);
  expect([false, true].map((force) => bench.outcome(RemoveChassis.of("c1", { force })))).toEqual([
    "conflict",
    ["ChassisRemoved"],
  ]);
});

it("restores what was wanted, and keeps the claims of now", () => {
  const { bench, row, want, intend } = start();
  want([30], 2);
  const saved = chassisBackup.wanted(row());
  want([20]);
  intend([20]);
  expect(chassisBackup.row(chassisBackup.wanted(row()), chassisBackup.observed?.(row()))).toEqual(row());
  bench.world.apply(chassisBackup.restore("c1", row(), saved) as DomainEvent[], { actor: operator });
  expect([chassisBackup.wanted(row()), row().claims]).toEqual([saved, [{ slot: 1, trunk: "t", vlans: [20] }]]);
  expect(chassisBackup.restore("c1", row(), undefined)).toContain("VLANs that Aether added");
});

it("reads and writes ranges", () => {
  expect(rangesText(parseRanges("1, 03-5,4,6,9,10") ?? [])).toBe("1,3-6,9-10");
  for (const text of ["", "1,", "5-3", "1-99999", "1.5", "-1", "0x10"]) expect(parseRanges(text), text).toBeNull();
});
