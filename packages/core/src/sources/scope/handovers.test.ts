import { expect, it } from "vitest";
import { services } from "../../delivery/application/state.ts";
import type { Identity, RecordedEntry } from "../../kernel/event.ts";
import type { Inquiry } from "../../monitoring/why/chain.ts";
import { eventsOfWorkload } from "../../monitoring/why/definitions.ts";
import { History, workTopic } from "../../monitoring/why/history.ts";
import { VolumeDeletionOrdered } from "../../storage/volume/events.ts";
import { operator } from "../../testing/rules-bench.ts";
import { worldFor } from "../../workloads/scope/confined-world.ts";
import { ownEvents } from "../../workloads/tenant/tenant-visibility.ts";
import { WorkloadDeclared, WorkloadHandedOver } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Texts } from "../testing/files.ts";
import { blueprint, ci, imageLine, ScopeBench, volumeKeys } from "./testing/scope-bench.ts";
import { placements } from "../../workloads/placement/state.ts";
import { forwardingWorld, type Table, type World } from "../../kernel/world.ts";

const kinds = { service: `[[services]]\n${volumeKeys()}`, job: '[[jobs]]\nschedule = "0 3 * * *"' };

/** The application with a service or job of the id `store`. */
const withStore = (name: string, kind: keyof typeof kinds, word = name): Texts =>
  blueprint(
    name,
    `${imageLine("app")}\n${kinds[kind]}\nname = "store"\n${imageLine("app")}\nenvironment = { WORD = "of-${word}" }`,
  );

class LoggingBench extends ScopeBench {
  /** The constructors of the parents write entries before a field would exist. */
  declare log: RecordedEntry[] | undefined;

  override apply(...written: Parameters<ScopeBench["apply"]>): void {
    super.apply(...written);
    (this.log ??= []).push({ index: this.world.index, at: this.now, events: written[0] } as RecordedEntry);
  }
}

/** The words of `store` in its row, in the log, and in what `aether why` reads. */
function listShownWords({ world: whole, log: entries = [] }: LoggingBench, caller: Identity): readonly string[] {
  const world = worldFor(whole, caller);
  const history = new History();
  history.about(workTopic("store"));
  entries.toReversed().forEach(history.beginPass()!);
  const workload = world.get(workloads, "store");
  const shown = [
    workload?.row.spec,
    entries.map(({ index, events }) => ownEvents(world, caller, index, events)),
    workload && eventsOfWorkload({ world, history } as Inquiry, workload, WorkloadDeclared),
  ];
  return [...new Set(JSON.stringify(shown).match(/of-\w+/g))].toSorted();
}

it.for(["service", "job"] as const)(
  "a %s that gets the id of another application's shows a scope only its own history",
  (kind) => {
    const bench = new LoggingBench();
    bench.run(withStore("bank", kind));
    for (const { id } of bench.world.by(services, "application", "bank")) bench.must({ type: "RemoveService", id });
    bench.settle();
    if (kind === "service") bench.apply([VolumeDeletionOrdered.of("store.0.data", {})]);
    bench.applyFiles(withStore("shop", kind));
    expect(listShownWords(bench, ci)).not.toContain("of-bank");
    bench.settle();
    bench.run(withStore("shop", kind, "later"));
    expect(listShownWords(bench, ci)).toEqual(["of-later", "of-shop"]);
    expect(listShownWords(bench, operator)).toContain("of-bank");
  },
);

it("a scope sees no events from before level 8, which may have been another application's", () => {
  const bench = new LoggingBench((earlier) => earlier.run(withStore("shop", "job", "earlier")));
  bench.run(withStore("shop", "job"));
  expect(listShownWords(bench, ci)).toEqual(["of-shop"]);
});

it("nor the placements of an earlier holder, also if they end after the handover", () => {
  const bench = new ScopeBench();
  bench.run(withStore("shop", "job"));
  bench.apply([WorkloadHandedOver.of("store", {})]);
  const { index } = bench.world;
  const isShown = (placedIndex: number): boolean => {
    const ended = { id: "store.0.1", index: index + 2, row: { placed: { index: placedIndex }, ended: {}, stop: {} } };
    const get = (table: Table, id: string) => (table.name === placements.name ? ended : bench.world.get(table, id));
    return worldFor({ ...forwardingWorld(() => bench.world), get } as World, ci).get(placements, ended.id) !== undefined;
  };
  expect([isShown(index - 1), isShown(index + 1)]).toEqual([false, true]);
});
