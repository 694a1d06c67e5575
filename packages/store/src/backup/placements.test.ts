import { noReservation } from "@aether/core/internal/workloads/bid/protocol";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { PlacementAbandoned, PlacementForgotten, PlacementMade } from "@aether/core/internal/workloads/placement/events";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { WorkloadDeclared, WorkloadRunDue, WorkloadRunEnded } from "@aether/core/internal/workloads/workload/events";
import { Kind } from "@aether/raft/internal/types";
import { afterEach, beforeEach, expect, it } from "vitest";
import { encodeEntry } from "../events/entry-codec.ts";
import { operator } from "../events/testing/one-member.ts";
import { BackedUp } from "./testing/backed-up.ts";
import { filesOfCommit } from "./testing/world-files.ts";

let b: BackedUp;
beforeEach(async () => {
  b = await BackedUp.start();
});
afterEach(() => b.end());

function apply(...events: DomainEvent[]): void {
  b.member.append(Kind.normal, encodeEntry({ at: b.member.now++, actor: operator, cause: "Test", request: null, events }));
  b.member.commit();
}

const reservation = { ...noReservation, cpuMillis: 500 };
const made = (id: string, node: string) =>
  PlacementMade.of(id, { node, incarnation: 1, n: 0, serial: 1, revision: 1, run: 1, workloadType: "job", reservation });
const backedUp = (): readonly unknown[] =>
  [...filesOfCommit(b.dir)].filter(([path]) => path.includes("placements/")).map(([, text]) => JSON.parse(text) as unknown);

it("placements join the next backup, cause none, and are not restored", async () => {
  const first = await b.writer.backup("one");
  apply(made("web.0.aa", "a1"), made("web.0.bb", "a2"), PlacementAbandoned.of("web.0.aa", {}));
  expect([b.writer.dirty, await b.writer.backup("two")]).toEqual([false, null]);
  expect(await b.writer.backup("three", { force: true })).toMatchObject({ wanted: first?.wanted, things: first?.things });
  expect(backedUp()).toMatchObject([{ id: "web.0.bb", observed: { node: "a2", reservation } }]);
  const restored = new Set<string>();
  expect((await (await b.reader()).verify(undefined, ({ noun }) => void restored.add(noun))).faults).toEqual([]);
  expect([...restored]).toEqual(["cluster", "node", "setting"]);
});

it("a new leader's backup has the placements that came and went before it led", async () => {
  await b.writer.backup("first");
  for (const [event, count] of [
    [made("web.0.aa", "a1"), 1],
    [PlacementForgotten.of("web.0.aa", {}), 0],
  ] as const) {
    apply(event);
    b.writer.reset();
    expect(await b.writer.backup("comparison")).toBeNull();
    await b.writer.backup("interval", { force: true });
    expect(backedUp()).toHaveLength(count);
  }
});

it("the runs of a scheduled job are no news for the debounce, and each change of its spec is", () => {
  const declared = (cron: string) =>
    WorkloadDeclared.of("tick", { spec: specOf({ type: "job", schedule: { cron, timeZone: "UTC" } }) });
  const run = [
    WorkloadRunDue.of("tick", { dueAt: 1, next: 2 }),
    made("tick.0.aa", "a1"),
    WorkloadRunEnded.of("tick", { outcome: "succeeded" }),
  ];
  const news = [declared("* * * * *"), ...run, declared("0 * * * *")].map((event) => {
    apply(event);
    return b.writer.takeChanged();
  });
  expect([news, b.writer.dirty]).toEqual([[true, false, false, false, true], true]);
});
