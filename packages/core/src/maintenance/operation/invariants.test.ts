import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { disruptionOf } from "../../cluster/disruption/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { CancelOperation, PauseOperation, ResumeOperation } from "./commands.ts";
import { dutyOf, isInContact } from "./node-state.ts";
import { hasFailed, holderOf, isSettled, isUnderWay, operations, targets, type TargetRow } from "./state.ts";
import { patch, PatchBench } from "./testing/patch-kind.ts";

/** Two operations, each with agents and a member. */
const groups = { "0000000a": ["a", "b", "c", "d", "n1"], "0000000b": ["e", "n2", "n3"] };
const nodes = Object.values(groups).flat();
const idOf = (node: string) => (groups["0000000a"].includes(node) ? "0000000a" : "0000000b");

const acts = {
  lose: (bench, node) => bench.contact(node, "lost"),
  find: (bench, node) => bench.contact(node, "reachable"),
  loseMember: (bench) => bench.try({ type: "RecordContact", id: "n3", contact: "lost" }, memberOf("n1")),
  drain: (bench, node) => bench.try({ type: node.startsWith("n") ? "DrainNode" : "DrainAgent", id: node }),
  undrain: (bench, node) => bench.try({ type: node.startsWith("n") ? "UndrainNode" : "UndrainAgent", id: node }),
  revoke: (bench) => bench.try({ type: "RevokeAgent", id: "d" }),
  fail: (bench, node, step) => bench.failing.add(`${node} ${step}`),
  ignore: (bench, node, step) => bench.ignored.add(`${node} ${step}`),
  pause: (bench, node) => bench.try(PauseOperation.of(idOf(node), {})),
  retry: (bench, node) => bench.try(ResumeOperation.of(idOf(node), { failed: "retry" })),
  skip: (bench, node) => bench.try(ResumeOperation.of(idOf(node), { failed: "skip", skip: [node] })),
  cancel: (bench, node, step) => step === "revert" && bench.try(CancelOperation.of(idOf(node), {})),
} satisfies Record<string, (bench: PatchBench, node: string, step: string) => unknown>;

const story = fc.record({
  maxUnavailable: fc.integer({ min: 1, max: 3 }),
  waves: fc.constantFrom([], [1], [1, "50%"]),
  soakMs: fc.constantFrom(0, 20_000),
  failureDomain: fc.constantFrom(null, "rack"),
  acts: fc.array(
    fc.tuple(
      fc.nat(6),
      fc.constantFrom(...(Object.keys(acts) as (keyof typeof acts)[])),
      fc.constantFrom(...nodes),
      fc.constantFrom("fetch", "boot", "commit", "revert"),
    ),
    { minLength: 4, maxLength: 14 },
  ),
});

/** Checks each entry, and counts what the stories have reached. */
function watchInvariants({ world }: PatchBench, reached: Set<string>): (events: readonly DomainEvent[]) => void {
  const targetsOf = (id: string): readonly TargetRow[] => world.by(targets, "operation", id).map(({ row }) => row);
  const isAway = ({ node, state }: TargetRow): boolean =>
    state === "active" || (state !== "skipped" && !isRevoked(node) && !isUp(node));
  const isRevoked = (node: string): boolean => node === "d" && revoked;
  const isUp = (node: string): boolean => dutyOf(world, node) === "on-duty" && isInContact(world, node);
  let revoked = false;
  let before = new Map<string, { readonly row: TargetRow; readonly isAway: boolean }>();
  return (events) => {
    revoked ||= events.some(({ type }) => type === "AgentRevoked");
    const all = Object.keys(groups).flatMap(targetsOf);
    const members = all.filter(({ node, state }) => node.startsWith("n") && state === "active");
    expect(members.length, "members that are active").toBeLessThanOrEqual(1);
    for (const { node, isDown } of members) if (isDown) expect(disruptionOf(world)?.node, "the budget's holder").toBe(node);
    for (const { id, row } of world.all(operations)) {
      const own = targetsOf(id);
      const active = own.filter(({ state }) => state === "active");
      const begun = active.filter(({ node }) => before.get(node)?.row.state !== "active");
      if (begun.some(({ node }) => before.get(node)?.isAway === false))
        expect(own.filter(isAway).length, "unavailable nodes").toBeLessThanOrEqual(row.policy.maxUnavailable);
      if (begun.length > 0) {
        expect([own.some(hasFailed), row.paused, row.stopped], "what forbids a beginning").toEqual([false, null, null]);
        expect(own.filter(({ wave }) => wave < row.wave).every(isSettled) && begun.every(({ wave }) => wave === row.wave)).toBe(
          true,
        );
      }
      expect(new Set(active.map(({ domain }) => domain)).size, "failure domains").toBeLessThanOrEqual(1);
      if (row.ended !== null)
        expect(own.filter((one) => isUnderWay(one) || one.hasOrder || holderOf(world, one.node) === id)).toEqual([]);
      if (row.ended?.as === "completed") expect(own.every(isSettled), "no target is forgotten").toBe(true);
      reached.add(row.ended?.as ?? "open");
    }
    before = new Map(all.map((row) => [row.node, { row, isAway: isAway(row) }]));
  };
}

it("keeps its invariants, and leaves nothing behind, whatever happens", { timeout: 60_000 }, async () => {
  const reached = new Set<string>();
  const holds = fc.property(story, ({ acts: told, ...policy }) => {
    const bench = new PatchBench();
    for (const [at, node] of nodes.entries()) bench.join(node, { rack: `r${at % 2}` });
    const check = watchInvariants(bench, reached);
    const neededOperator = new Set<string>();
    bench.onEntry = (events) => {
      for (const event of events) if (event["outcome"] === "needs-operator") neededOperator.add(event.id.slice(9));
      check(events);
    };
    for (const [id, names] of Object.entries(groups))
      bench.start(patch, { spec: { to: "v2" }, targets: names.map((node) => ({ node })), policy }, id);
    for (const [rounds, act, node, step] of told) {
      for (let left = rounds; left > 0; left--) bench.round(10_000);
      acts[act](bench, node, step);
    }
    // With every node back and room in the budget, it needs nobody.
    bench.try({ type: "RecordContact", id: "n3", contact: "reachable" }, memberOf("n1"));
    for (const node of nodes) acts.find(bench, node);
    for (const { id } of bench.world.by(operations, "is", "open")) bench.try(ResumeOperation.of(id, { maxUnavailable: 9 }));
    const waitsForQuorum = (id: string): boolean => /quorum|other voters/.test(bench.show(id).blocker?.why ?? "");
    bench.until(() => bench.world.by(operations, "is", "open").every(({ id }) => waitsForQuorum(id)), 200, 10_000);
    bench.round();
    const isLeftDrained = (node: string): boolean =>
      !bench.agent(node).revoked && bench.agent(node).reason.startsWith("operation") && !neededOperator.has(node);
    expect([nodes.filter(isLeftDrained), disruptionOf(bench.world)]).toEqual([[], undefined]);
  });
  await fc.assert(holds, { seed: 28, numRuns: Number(process.env["AETHER_PROPERTY_RUNS"] ?? 40) });
  expect([...reached].toSorted()).toEqual(["cancelled", "completed", "failed", "needs-operator", "open", "rolled-back"]);
});

it("reads about four times the rows for four times the nodes", () => {
  function rowsRead(count: number): number {
    const bench = new PatchBench(...Array.from({ length: count }, (_, at) => `box${at}`));
    const by = vi.spyOn(bench.world, "by");
    bench.patch({ maxUnavailable: 5, waves: [] });
    bench.until(undefined, 2_000, 2_000);
    return by.mock.results.reduce((sum, { value }) => sum + 1 + (value as readonly unknown[]).length, 0);
  }
  expect(rowsRead(400) / rowsRead(100)).toBeLessThan(4.5);
});
