/** Seeded stories in which the steps of a migration meet faults and orders in any order. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { FenceClosed, FenceProven, FenceRequested } from "../../fencing/fence/events.ts";
import { fences } from "../../fencing/fence/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { VolumeDeletionOrdered } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { migrations } from "./state.ts";
import { localVolume } from "./testing/machine.ts";
import { placements } from "../../workloads/placement/state.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { MigrationBench, nodeNames, type NodeName } from "./testing/migration-bench.ts";

type Act = (bench: MigrationBench, node: NodeName, n: number) => unknown;

const onOpen =
  (type: string): Act =>
  (bench) => {
    for (const { id } of bench.world.by(operations, "is", "open")) bench.try({ type, id });
  };

const steps = {
  round: (bench) => bench.round(),
  schedule: (bench) => bench.schedule(),
  advance: (bench) => bench.advance(),
  review: (bench) => bench.review(),
  deliver: (bench, node) => bench.deliver(node),
  report: (bench, node) => bench.report(node),
  transfer: (bench) => bench.transfer(),
} satisfies Record<string, Act>;

function switchOff(bench: MigrationBench, node: NodeName): void {
  bench.nodes[node].losePower();
  bench.off.add(node);
  bench.contact(node, "lost");
}

function bringBack(bench: MigrationBench, node: NodeName): void {
  if (bench.world.get(agents, node)?.row.duty === "shutting-down") return;
  // A singleton starts after a boot only with a fresh view.
  if (bench.off.delete(node)) bench.nodes[node].see(bench.world);
  if (bench.world.get(fences, node)?.row.state === "proven") bench.apply([FenceClosed.of(node, { why: "returned" })]);
  bench.contact(node, "reachable");
}

const faults = {
  giveUp: (bench, node) => bench.nodes[node].giveUp(),
  crash: (bench, node) => bench.nodes[node].losePower(),
  cutOff: (bench, node, n) => bench.contact(node, n % 2 === 0 ? "suspected" : "lost"),
  fence(bench, node) {
    switchOff(bench, node);
    if (bench.world.get(fences, node)?.row.state === "proven") return;
    const asked = {
      cause: "silence",
      because: "",
      incarnation: bench.world.get(agents, node)?.row.incarnation ?? 0,
      notBefore: 0,
    } as const;
    bench.apply([FenceRequested.of(node, asked), FenceProven.of(node, { by: "operator", evidence: "" })]);
  },
  remove(bench, node) {
    switchOff(bench, node);
    bench.try({ type: "ShutDownAgent", id: node, force: true, reason: "gone" });
    bench.now += 60_000;
    bench.try({ type: "ExpireAgent", id: node });
  },
  bringBack,
  cancel: onOpen("CancelOperation"),
  pause: onOpen("PauseOperation"),
  wait: (bench, _node, n) => (bench.now += 3_600_000 * (n % 2 === 0 ? 1 : 50)),
  update: (bench, _node, n) => bench.declare({ environment: { N: String(n) } }),
  restart: (bench) => bench.try({ type: "RestartWorkload", id: "db" }),
  stop: (bench) => bench.try({ type: "StopWorkload", id: "db" }),
  purge: (bench) => bench.try({ type: "RemoveWorkload", id: "db", purge: true }),
  drain: (bench, node) => bench.try({ type: "DrainAgent", id: node }),
  undrain: (bench, node) => bench.try({ type: "UndrainAgent", id: node }),
  migrate: (bench, node) => bench.migrate(node),
} satisfies Record<string, Act>;

const acts: Readonly<Record<string, Act>> = { ...steps, ...faults };
const named = (table: object, weight: number) => ({ arbitrary: fc.constantFrom(...Object.keys(table)), weight });

const round = (bench: MigrationBench) => bench.round("transfer");
const targetOf = ({ world }: MigrationBench) =>
  (world.by(migrations, "is", "unreleased")[0]?.row.target.node ?? "a2") as NodeName;

/** A migration without faults, until its target runs the guest and its source has not heard of that. */
const stages: readonly ((bench: MigrationBench) => void)[] = [
  (bench) => bench.advance(),
  round,
  (bench) => bench.settle("transfer"),
  (bench) => bench.transfer(),
  (bench) => bench.report(targetOf(bench)),
  (bench) => bench.deliver(targetOf(bench)),
];

/** Each episode takes a migration through some of its stages, and goes on from there at random. */
const episode = (among: object) =>
  fc.record({
    stages: fc.nat(stages.length),
    acts: fc.array(fc.tuple(fc.oneof(named(steps, 3), named(among, 2)), fc.constantFrom(...nodeNames), fc.nat(9)), {
      minLength: 3,
      maxLength: 10,
    }),
  });
type Episode = ReturnType<typeof episode> extends fc.Arbitrary<infer E> ? E : never;

function play(bench: MigrationBench, { stages: count, acts: chosen }: Episode): void {
  bench.migrate();
  for (const stage of stages.slice(0, count)) stage(bench);
  for (const [act, node, n] of chosen) acts[act]?.(bench, node, n);
}

/** Fails as soon as two guests run, or one runs on disks that lack a write. */
function watch(bench: MigrationBench, keepsWrites: boolean): void {
  let writes = 0;
  bench.onStep = () => {
    const running = nodeNames.flatMap((name) =>
      [...bench.nodes[name].guests.values()].filter(({ state }) => state === "running"),
    );
    if (running.length > 1) throw new Error(`two guests run: ${bench.guests.join(", ")}`);
    if (bench.world.by(placements, "workload", "db").filter(({ row }) => row.ended === null).length > 1)
      throw new Error("two placements are live");
    for (const guest of running) {
      // A placement that has not migrated has no count yet.
      if (keepsWrites && guest.writes < writes) throw new Error(`a guest runs with ${guest.writes} of ${writes} writes`);
      guest.writes = ++writes;
    }
    const live = bench.world.by(placements, "workload", "db").find(({ row }) => row.ended === null);
    const volume = bench.world.get(volumes, "db.0.data")?.row;
    if (live !== undefined && volume !== undefined && volume.node !== live.row.node) throw new Error("the volume is elsewhere");
  };
}

/** When all nodes that are left answer again, everything ends. */
function expectNothingLeft(bench: MigrationBench): void {
  for (const node of nodeNames) {
    bringBack(bench, node);
    bench.try({ type: "UndrainAgent", id: node });
  }
  onOpen("ResumeOperation")(bench, "a1", 0);
  bench.settle();
  // The last copy of a volume is kept until a person gives that up.
  const home = bench.world.get(volumes, "db.0.data")?.row.node as NodeName;
  if (bench.off.has(home)) bench.apply([VolumeDeletionOrdered.of("db.0.data", {})]);
  bench.settle();
  expect(bench.world.by(operations, "is", "open")).toEqual([]);
  expect(bench.world.by(migrations, "is", "unreleased")).toEqual([]);
  for (const node of nodeNames) expect(bench.world.countBy(migrations, "node", node)).toBe(0);
  const guests = bench.guests.filter((guest) => !bench.off.has(guest.slice(0, 2) as NodeName));
  const live = bench.world
    .by(placements, "workload", "db")
    .filter(({ row }) => row.ended === null && !bench.off.has(row.node as NodeName));
  expect(guests).toEqual(live.map(({ row }) => `${row.node} running`));
  bench.now += 2 * 86_400_000;
  bench.settle();
  expect([bench.world.count(operations), bench.world.count(migrations)]).toEqual([0, 0]);
}

const seen = (bench: MigrationBench, type: string): number =>
  bench.log.filter(({ events }) => events.some((one) => one.type === type)).length;
const numRuns = Number(process.env["AETHER_STORIES"] ?? 40);

it.each([
  ["with a volume", { volumes: [localVolume] }],
  ["that is a singleton", { singleton: true }],
])("a machine %s never runs twice, loses no write, and leaves nothing held", async (_name, template) => {
  const ends = { MigrationCommitted: 0, MigrationAborted: 0 };
  const story = fc.property(fc.array(episode(faults), { minLength: 1, maxLength: 3 }), (episodes) => {
    const bench = new MigrationBench(template);
    watch(bench, true);
    for (const each of episodes) play(bench, each);
    expectNothingLeft(bench);
    for (const type of ["MigrationCommitted", "MigrationAborted"] as const) ends[type] += seen(bench, type);
  });
  await fc.assert(story, { seed: 29, numRuns });
  expect(Math.min(...Object.values(ends))).toBeGreaterThan(numRuns / 5);
});

/** How far the nodes have come when the members are lost: not as far as the decision, or one of them has acted on it. */
const endings: Readonly<Record<string, (bench: MigrationBench) => void>> = {
  "the target has everything": () => undefined,
  "the target runs the guest": (bench) => stages.slice(4).forEach((stage) => stage(bench)),
  "the source runs it again": (bench) => {
    faults.cancel(bench, "a1", 0);
    bench.review();
    bench.deliver("a1");
  },
  "all is over": (bench) => bench.settle(),
};

it.each(Object.keys(endings))("a singleton never runs twice after a recovery that loses any entries, when %s", async (ending) => {
  const after = fc.array(fc.tuple(fc.constantFrom(...Object.keys(steps)), fc.constantFrom(...nodeNames)), { maxLength: 12 });
  const story = fc.property(fc.nat(12), fc.constantFrom(...nodeNames), after, (lost, late, chosen) => {
    const bench = new MigrationBench({ singleton: true });
    const start = bench.log.length;
    watch(bench, false);
    play(bench, { stages: 4, acts: [] });
    endings[ending]?.(bench);
    bench.recover(Math.min(lost, bench.log.length - start));
    bench.cutOff.add(late);
    for (const [act, node] of chosen) acts[act]?.(bench, node, 0);
    expectNothingLeft(bench);
    expect(bench.guests).toHaveLength(1);
  });
  await fc.assert(story, { seed: 29, numRuns: numRuns / 4 });
});
