import type { PendingInstance } from "@aether/core/internal/scheduling/plan/pending-instance";
import type { Workload } from "@aether/core/internal/workloads/placement/instances";
import { expect, it } from "vitest";
import { AuctionQueue, type Entry } from "./queue.ts";

const vacancy = (slot: string) => ({ slot, serial: 1, seeks: "placement", needs: [] }) as unknown as PendingInstance;
const workload = (id: string, index: number, priority = 50) => ({ id, index, row: { spec: { priority } } }) as Workload;
const namesOf = (entries: readonly Entry[]): readonly string[] => entries.map((entry) => entry.workload.id);

function holdBatch(queue: AuctionQueue, max: number): readonly Entry[] {
  const batch = queue.due(0, [], max);
  for (const entry of batch) queue.begin(entry, 0);
  for (const entry of batch) queue.end(entry, "decided", 0);
  return batch;
}

it("a batch of ten looks at few of the 4,000 workloads that wait", () => {
  const queue = new AuctionQueue();
  for (let index = 0; index < 4_000; index++) queue.put(workload(`work-${index}`, index), [vacancy("0")]);
  const seen = new Set<Entry>();
  for (const entry of queue.due(0, [])) {
    let { dueAt } = entry;
    Object.defineProperty(entry, "dueAt", {
      get() {
        seen.add(entry);
        return dueAt;
      },
      set(time: number) {
        dueAt = time;
      },
    });
  }
  expect(holdBatch(queue, 10)).toHaveLength(10);
  queue.capacityChanged();
  expect(queue.nextDue()).toBe(-Infinity);
  expect(seen.size).toBeLessThan(200);
});

it("a round serves by priority and then by age, and ends before a workload has a second turn", () => {
  const queue = new AuctionQueue();
  for (const each of [workload("young", 2), workload("b", 1), workload("a", 1), workload("important", 3, 90)])
    queue.put(each, [vacancy("0")]);
  expect(namesOf(holdBatch(queue, 2))).toEqual(["important", "b"]);
  queue.capacityChanged();
  // A new plan does not cost a workload its place in the round.
  queue.put(workload("a", 1), [vacancy("1")]);
  expect(namesOf(holdBatch(queue, 3))).toEqual(["a", "young"]);
  expect(namesOf(holdBatch(queue, 3))).toEqual(["important", "b"]);
  expect(queue.due(0, [])).toEqual([]);
});

it("a workload that is planned again or removed during its auction keeps what the plan has decided", () => {
  const queue = new AuctionQueue();
  queue.put(workload("changed", 1), [vacancy("0")]);
  queue.put(workload("removed", 2), [vacancy("0")]);
  const batch = queue.due(0, []);
  for (const entry of batch) queue.begin(entry, 0);
  queue.put(workload("changed", 1), [vacancy("1")]);
  queue.delete("removed");
  for (const entry of batch) queue.end(entry, "decided", 0);
  expect(queue.due(0, []).map(({ vacancies }) => vacancies)).toEqual([[vacancy("1")]]);
});

it("a failover that finds no room in a batch keeps its right to go ahead", () => {
  const queue = new AuctionQueue();
  const names = Array.from({ length: 8 }, (_, index) => `failover-${index}`);
  queue.put(workload("old", 0), [vacancy("0")]);
  for (const [index, name] of names.entries()) queue.put(workload(name, index + 1), [{ ...vacancy("0"), serial: 2 }]);
  expect(names.flatMap(() => namesOf(holdBatch(queue, 1)))).toEqual(names);
});

it("a failover behind a more important workload that is always due cannot hold up the round for ever", () => {
  const queue = new AuctionQueue();
  queue.put(workload("hopeless", 1, 90), [vacancy("0")]);
  queue.put(workload("failover", 2), [{ ...vacancy("0"), serial: 2 }]);
  const served = new Array<string>();
  for (let batch = 0; batch < 10; batch++) {
    served.push(...namesOf(holdBatch(queue, 1)));
    queue.capacityChanged();
  }
  expect(served).toContain("failover");
});
