import { describe, expect, expectTypeOf, it } from "vitest";
import { MemoryWorld } from "./memory-world.ts";
import type { Noun } from "./noun.ts";
import { byName, type Stored, type Table, type World } from "./world.ts";

interface Job {
  readonly nodes: readonly string[];
  readonly deadline: number | null;
}

const jobs: Table<Job, "node"> = { name: "job", indexes: { node: (row) => row.nodes }, due: (row) => row.deadline };
const job: Noun<Job> = { ...jobs, events: [], commands: [], evolve: (row) => row };

function worldOf(rows: Readonly<Record<string, Job>>): World {
  const world = new MemoryWorld([job as Noun]);
  for (const [id, row] of Object.entries(rows)) world.put(jobs, { id, version: 1, index: 1, at: 0, row });
  return world;
}

describe("a world", () => {
  const world = worldOf({
    c: { nodes: ["n1", "n1"], deadline: 20 },
    broken: { nodes: [], deadline: Number.NaN },
    a: { nodes: ["n1", "n2"], deadline: 20 },
    b: { nodes: [], deadline: 0 },
    d: { nodes: [], deadline: null },
  });

  it("takes a noun as its table, which types the rows, or by name", () => {
    expectTypeOf(world.get(jobs, "a")).toEqualTypeOf<Stored<Job> | undefined>();
    expectTypeOf(world.all(job)).toEqualTypeOf<Iterable<Stored<Job>>>();
    expectTypeOf(world.by(jobs, "node", "n1")).toEqualTypeOf<readonly Stored<Job>[]>();
    expect([world.count(jobs), world.count(byName("job")), world.by<Job>(byName("job"), "node", "n2")]).toEqual([
      5,
      5,
      [world.get(jobs, "a")],
    ]);
  });

  it("finds a row once under each of its keys, ascending by id", () => {
    expect(world.by(jobs, "node", "n1").map(({ id }) => id)).toEqual(["a", "c"]);
    expect(["n1", "n2", "n3"].map((key) => world.countBy(jobs, "node", key))).toEqual([2, 1, 0]);
  });

  it("throws on an index that is not declared", () => {
    // @ts-expect-error the table names its indexes
    expect(() => world.by(jobs, "nod", "n1")).toThrow("noun job has no index nod");
    // @ts-expect-error the table names its indexes
    expect(() => world.countBy(jobs, "toString", "n1")).toThrow("noun job has no index toString");
  });

  it("lists what is due up to and including now, and finds the next time after it", () => {
    const listed = [world.due(19), world.due(20), world.due(20, 2)];
    expect(listed.map((things) => things.map(({ id }) => id).join(""))).toEqual(["b", "bac", "ba"]);
    expect([world.nextDue(), world.nextDue(0), world.nextDue(20)]).toEqual([0, 20, null]);
  });
});
