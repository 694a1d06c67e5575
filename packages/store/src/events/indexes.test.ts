/** Indexes and due times of every kind of world, against a full scan. */
import type { CommandType } from "@aether/core/internal/kernel/command";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { byText } from "@aether/core/internal/kernel/sort-steps";
import { PlannedWorld } from "@aether/core/internal/cluster/restoration/planned-world";
import { ScanComparison } from "@aether/core/internal/testing/full-scan";
import * as fc from "fast-check";
import { describe, expect, it, onTestFinished } from "vitest";
import { ScratchWorld } from "../backup/scratch-world.ts";
import { nounOf } from "./applied-state.ts";
import { Overlay } from "./overlay.ts";
import { encodeRow } from "./row-table.ts";
import { nextStored, Rows } from "./rows.ts";
import { carry, OneMember, operator } from "./testing/one-member.ts";

interface Job {
  readonly nodes: readonly string[];
  readonly deadline: number | null;
}

/** Puts a row, and answers with what the rules saw under the key "n1". */
const put = (name: string): CommandType => ({
  type: name,
  roles: ["operator"],
  parse: (input) => input as never,
  decide: (world, command) => ({
    events: [{ ...command, v: 1 }],
    answer: world.by(byName(name), "node", "n1").map(({ id }) => id),
  }),
});

/** Its one event and its one command have the noun's name. */
const nounCalled = (name: string): Noun<Job> => ({
  name,
  indexes: { node: (row) => row.nodes, initial: (_row, id) => [id.charAt(0)] },
  due: (row) => row.deadline,
  events: [{ type: name, v: 1, level: 1, upcast: {}, parse: (input) => input as DomainEvent }],
  commands: [put(name)],
  evolve: (_row, event) => (event["row"] as Job | null) ?? undefined,
});

const registry = makeRegistry([nounCalled("task"), nounCalled("job")] as Noun[]);
const scan = new ScanComparison(registry.nouns);
const check = (world: World): void => expect(scan.indexes(world) ?? scan.dueTimes(world)).toBeNull();
const contextAt = (index: number) => ({ index, at: index, actor: operator });

const job = fc.record({
  nodes: fc.array(fc.constantFrom("n1", "", "__proto__"), { maxLength: 3 }),
  deadline: fc.option(fc.nat(4)),
});
const change = fc.record({
  type: fc.constantFrom("job", "task"),
  v: fc.constant(1),
  id: fc.constantFrom("a", "a/b", "B", "ä"),
  row: fc.option(job, { freq: 4 }),
});
const changes = fc.array(change, { maxLength: 20, size: "max" });

describe("indexes and due times equal a full scan", () => {
  it.each([
    ["plain", () => makePlainWorld(registry)],
    ["scratch", () => new ScratchWorld(registry, true)],
  ])("in a %s world", async (_, make) => {
    await fc.assert(
      fc.property(changes, (events) => {
        const world = make();
        for (const [i, event] of events.entries()) {
          world.apply([event], contextAt(i + 1));
          check(world);
        }
      }),
    );
  });

  it("in a planned world, also when the world underneath moves on", async () => {
    await fc.assert(
      fc.property(changes, changes, changes, (before, plan, later) => {
        const world = makePlainWorld(registry);
        world.apply(before);
        const planned = new PlannedWorld(registry, world);
        for (const event of plan) {
          const { version = 0, index = 0 } = world.get(byName(event.type), event.id) ?? {};
          planned.begin({ noun: event.type, id: event.id, version, index });
          planned.add(event);
        }
        check(planned);
        world.apply(later);
        check(planned);
      }),
    );
  });

  it("in a pinned world, which keeps its rows while the applied ones move on", async () => {
    const rowsOf = (world: World) =>
      registry.nouns.map((noun) => [world.count(noun), [...world.all(noun)].toSorted((a, b) => byText(a.id, b.id))]);
    await fc.assert(
      fc.property(changes, changes, (before, later) => {
        const rows = new Rows(registry.nouns, null);
        for (const event of before) rows.evolve(nounOf(registry, event), event, contextAt(1));
        const expected = rowsOf(rows);
        using pinned = rows.pin(registry.nouns);
        for (const event of later) {
          rows.evolve(nounOf(registry, event), event, contextAt(2));
          expect(rowsOf(pinned.world)).toEqual(expected);
          check(pinned.world);
        }
      }),
    );
  });

  it("in the applied rows and the leader's overlay, while entries are proposed, applied and lost", async () => {
    const entry = fc.array(change, { maxLength: 3 });
    const step = fc.oneof(entry, fc.constantFrom(...(["apply", "apply", "apply", "apply", "depose"] as const)));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 50, size: "max" }), (steps) => {
        const rows = new Rows(registry.nouns, null);
        const overlay = new Overlay(rows, registry.nouns);
        const inFlight: (readonly [number, readonly DomainEvent[]])[] = [];
        for (const [index, next] of steps.entries()) {
          if (next === "depose") {
            inFlight.length = 0;
            overlay.clear();
          } else if (next === "apply") {
            const [applied, events] = inFlight.shift() ?? [0, []];
            for (const event of events) rows.evolve(nounOf(registry, event), event, contextAt(applied));
            for (const { type, id } of events) overlay.settle(type, id, applied);
            check(rows);
          } else {
            inFlight.push([index, next]);
            for (const event of next) {
              const stored = nextStored(nounOf(registry, event), overlay.get(event.type, event.id), event, contextAt(index));
              overlay.put(event.type, event.id, stored, index);
            }
          }
          check(overlay);
        }
      }),
    );
  });
});

async function leading(): Promise<OneMember> {
  const member = await OneMember.start({ registry });
  onTestFinished(() => member.end());
  member.lead();
  return member;
}

const place = (member: OneMember, id: string, node: string) =>
  member.ask({ type: "job", id, row: { nodes: [node], deadline: 5 } });

describe("a store with indexes", () => {
  it("decides on the keys of entries in flight", async () => {
    const member = await leading();
    await place(member, "b", "n1");
    const answers = await Promise.all([place(member, "a", "n1"), place(member, "b", "n2"), place(member, "c", "n2")]);
    expect(answers).toMatchObject([{ answer: ["b"] }, { answer: ["a", "b"] }, { answer: ["a"] }]);
  });

  it("has them after a restart, a crash and a received snapshot", async () => {
    const member = await leading();
    const other = await leading();
    await place(other, "replaced", "n1");
    await Promise.all([place(member, "a", "n1"), place(member, "b", "n1")]);
    await member.restart();
    check(member.store.world);
    member.lead();
    await place(member, "a", "n2");
    await member.crash();
    const meta = await member.snapshot();
    await carry(meta, member.snapshots, other.snapshots);
    await other.store.stateMachine.restore(meta, other.snapshots);
    for (const { store } of [member, other]) {
      expect(store.world.by(byName("job"), "node", "n1")).toMatchObject([{ id: "b" }]);
      check(store.world);
    }
  });
});

it("rows of an indexed noun are not decoded again, however many, and have the digest that they have without indexes", () => {
  const indexed = new Rows(registry.nouns, null);
  const plain = new Rows(["job"], null);
  const bytes = Buffer.from(encodeRow({ id: "", version: 1, index: 1, at: 0, row: { nodes: ["n1"], deadline: 1 } }));
  for (const rows of [indexed, plain]) for (let i = 0; i < 10_000; i++) rows.load("job", `j${i}`, bytes, 0, false);
  const first = indexed.by("job", "node", "n1");
  expect(indexed.by("job", "node", "n1").filter((stored, i) => stored === first[i])).toHaveLength(10_000);
  expect(indexed.settle()).toEqual(plain.settle());
});

it("rows of other nouns are decoded neither at a start nor by questions about an indexed one", () => {
  const rows = new Rows([...registry.nouns, { name: "setting" }], null);
  rows.load("setting", "undecodable", Uint8Array.of(0x94), 0, true);
  check(rows);
  expect(() => rows.get("setting", "undecodable")).toThrow(Error);
});
