/** No controller, operation kind or alert condition forgets a table that it reads (docs/internals/controllers.md). */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { operationCatalog, registry } from "../../packages/core/src/registry.ts";
import { listFiles, root } from "../suites/tree.ts";
import { findFaults } from "./compare.ts";
import { SourceGraph, walk } from "./source-graph.ts";
import { tableName, type NarrowCall } from "./table-reads.ts";
import { findWatchers, mayHaveWatcher, type Registered } from "./watchers.ts";

/** The excuses that hold for every watcher. */
const narrowCalls: readonly NarrowCall[] = [
  {
    callers: ["isInherited", "recoveredAt", "currentGeneration"],
    callee: "theCluster",
    reads: [],
    because:
      "They read the cluster's id and its recoveries. Only a recovery changes those, and it does so while the member is stopped.",
  },
  {
    callers: ["isResponding", "hasLeft"],
    callee: "findCandidate",
    reads: ["agent"],
    because: "They take only the incarnation from the candidate, which is in the agent's row.",
  },
  {
    callers: ["findBlocker"],
    callee: "Guards",
    reads: ["fencing", "node", "disruption", "fence", "power", "node-reboot", "operation-target"],
    because: "It asks for the guards that hold an operator back, and those are only the lock and the quorum.",
  },
];

function listRegistered(): Registered {
  const registered = new Map<string, readonly string[]>();
  for (const { name: noun, controller, conditions = [] } of registry.nouns) {
    if (controller !== undefined) registered.set(`controller ${controller.name}`, controller.watches);
    for (const { name, alsoOf = noun, wokenBy = {} } of conditions)
      registered.set(`condition ${name}`, [noun, alsoOf, ...Object.keys(wokenBy)]);
  }
  // One controller runs the steps of all kinds, and watches what any of them names.
  for (const { name } of operationCatalog.kinds) registered.set(`kind ${name}`, registered.get("controller operations") ?? []);
  return registered;
}

describe("the product", () => {
  const read = (file: string): string => readFileSync(join(root, file), "utf8");
  const files = listFiles().filter(
    (file) => /^packages\/(core|node)\/src\/.*\.ts$/.test(file) && !/\.test\.|\/testing\//.test(file),
  );
  const graph = new SourceGraph(read);
  const registered = listRegistered();
  const watchers = files.filter((file) => mayHaveWatcher(read(file))).flatMap((file) => findWatchers(graph, file, registered));

  it("watches each table that it reads, or says why not", () => {
    expect(watchers.flatMap((watcher) => findFaults(graph, watcher, narrowCalls))).toEqual([]);
  });

  it("needs each excuse that holds for all", () => {
    for (const call of narrowCalls)
      for (const caller of call.callers) {
        const fewer = narrowCalls.map((each) =>
          each === call ? { ...call, callers: call.callers.filter((name) => name !== caller) } : each,
        );
        expect(
          watchers.some((watcher) => findFaults(graph, watcher, fewer).length > 0),
          caller,
        ).toBe(true);
      }
  });

  it("has no controller, kind or condition in the registry that the check misses", () => {
    const found = new Set(watchers.map(({ title }) => title));
    expect([...registered.keys()].filter((title) => !found.has(title))).toEqual([]);
  });

  it("has no node controller that the check misses", () => {
    const declaring = files.filter((file) => /(: NodeController|implements NodeController) (=|=>|\{)/.test(read(file)));
    expect(declaring.filter((file) => !watchers.some((watcher) => watcher.file === file))).toEqual([]);
  });

  it("has no table that the check misses", () => {
    const found = new Set<string | undefined>();
    for (const file of files.filter((each) => /const \w+: Table</.test(read(each))))
      walk(graph.program(file), (syntax) => void found.add(tableName(graph, { file, syntax })));
    expect(registry.nouns.map(({ name }) => name).filter((name) => !found.has(name))).toEqual([]);
  });
});

describe("a controller that reads `lock` two calls deep", () => {
  const rules = `
    export const doors: Table<Door> = { name: "door" };
    export const locks: Table<Lock> = { name: "lock" };
    const isLocked = (world, id) => world.get(locks, id) !== undefined;
    export const mayOpen = (world, id) => world.get(doors, id) && !isLocked(world, id);`;

  function check(members: string, pass = "reconcile: (world) => mayOpen(world, 'front')"): readonly string[] {
    const controller = `
      import { doors, locks, mayOpen } from ${JSON.stringify("./rules.ts")};
      export const opener = {
        name: "opener",
        ${members},
        ${pass},
      };`;
    const graph = new SourceGraph((file) => (file === "opener.ts" ? controller : rules));
    return findWatchers(graph, "opener.ts", new Map()).flatMap((watcher) => findFaults(graph, watcher, []));
  }

  const forgotten = "controller opener (opener.ts) does not watch `lock`, which it reads in mayOpen > isLocked";

  it("fails if it does not watch the table", () => {
    expect(check("watches: [doors.name]")).toEqual([forgotten]);
    expect(check("watches: [doors.name]", "start: ({ world }) => ({ reconcile: () => mayOpen(world, 'front') })")).toEqual([
      forgotten,
    ]);
  });

  it.each(["[doors.name, locks.name]", "[doors, locks].map(({ name }) => name)", "['door', 'lock']", "'log'"])(
    "passes if it watches %s",
    (list) => {
      expect(check(`watches: ${list}`)).toEqual([]);
    },
  );

  it.each(["Needs no wake-up for `lock`", "Late for `isLocked()`", "Needs no wake-up for any other table"])(
    "passes with: %s",
    (excuse) => {
      expect(check(`// ${excuse}:\n// a reason follows.\nwatches: [doors.name]`)).toEqual([]);
    },
  );

  it("fails if its excuse gives no reason", () => {
    expect(check("// Needs no wake-up for `lock`.\nwatches: [doors.name]")).toEqual([forgotten]);
  });

  it("fails if it excuses a table that it watches, or one that it does not read", () => {
    expect(check("// Late for `lock`, `key`: a reason follows.\nwatches: [doors.name, locks.name]")).toEqual([
      "controller opener (opener.ts) no longer needs its excuse for lock",
      "controller opener (opener.ts) no longer needs its excuse for key",
    ]);
  });

  it("does not take a parameter for the table of the same name", () => {
    expect(check("watches: []", "reconcile: (locks) => locks.length")).toEqual([]);
  });
});
