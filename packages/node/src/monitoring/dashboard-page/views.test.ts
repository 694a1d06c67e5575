import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { layOut } from "../../../page/text/applications.ts";
import { describeSpec } from "../../../page/text/definition.ts";
import { lineCharsMax, phrasePattern, plainText, splitLines } from "../../../page/text/log-lines.ts";
import { findHits, indexHit, type Hit } from "../../../page/text/search.ts";

const seeded = { seed: 1, numRuns: 200 };

describe("the drawing of an application", () => {
  it("puts each above what it uses, a job just above, and leads a long line past the boxes", () => {
    const uses = { front: ["api", "db"], api: ["db", "cache"], nightly: ["db"], db: [], cache: [] };
    const { rows } = layOut(new Map(Object.entries(uses)));
    expect(rows.map((row) => row.map(({ name, isGap }) => (isGap ? `to ${name}` : name)).toSorted())).toEqual([
      ["front"],
      ["api", "nightly", "to db"],
      ["cache", "db"],
    ]);
  });

  it("has one box for each name and a way for each use, also with circles", async () => {
    const name = fc.constantFrom(..."abcdefg".split(""));
    await fc.assert(
      fc.property(fc.dictionary(name, fc.uniqueArray(name)), (uses) => {
        const { rows, lines } = layOut(new Map(Object.entries(uses)));
        const boxes = rows.flat().filter(({ isGap }) => !isGap);
        expect(boxes.map((box) => box.name).toSorted()).toEqual([...new Set(Object.entries(uses).flat(2))].toSorted());
        expect(rows.map(([first]) => first!.row)).toEqual([...rows.keys()]);
        for (const box of boxes) {
          const reached = lines.flatMap(([from, to]) => (from === box ? to.name : []));
          expect(reached.toSorted()).toEqual((uses[box.name] ?? []).filter((used) => used !== box.name).toSorted());
        }
      }),
      seeded,
    );
  });
});

it("a definition has every field, also one of a later release, in its unit", () => {
  const template = {
    command: ["sh", "-c", "echo 'hi'"],
    resources: { cpuMillis: 250, memoryBytes: 2 ** 27 },
    environment: { waitMs: "5", LIST: "" },
    files: [{ path: "a.conf", content: "x\ny", mode: 0o640 }],
    ports: [],
    vm: { userData: "#cloud-config", kernel: { name: "linux" } },
    newThing: { pauseMs: 90_000, isOn: false },
  };
  expect(Object.fromEntries(describeSpec({ template, ...{ replicas: 0 } }))).toEqual({
    Command: [{ text: `sh -c 'echo '\\''hi'\\'''` }],
    Resources: [{ text: "CPU 0.25, memory 128MiB" }],
    Environment: [{ text: "waitMs=5" }, { text: "LIST=" }],
    Files: [{ text: "path a.conf, mode 640", block: "x\ny" }],
    VM: [{ text: "kernel (name linux)" }, { text: "user data", block: "#cloud-config" }],
    "New thing": [{ text: "pause 90s, is on no" }],
    Replicas: [{ text: "0" }],
  });
});

describe("output", () => {
  it("gives the same lines however it is cut into frames, and none is endless", async () => {
    const piece = fc.oneof(fc.string(), fc.constant("\n"), fc.constant("x".repeat(lineCharsMax - 1)));
    await fc.assert(
      fc.property(fc.array(piece), (pieces) => {
        const lines: string[] = [];
        let rest: string = "";
        for (const next of pieces) {
          const split = splitLines(rest + next);
          lines.push(...split.lines);
          rest = split.rest;
        }
        expect({ lines, rest }).toEqual(splitLines(pieces.join("")));
        expect(Math.max(...[...lines, rest].map(({ length }) => length))).toBeLessThanOrEqual(lineCharsMax);
      }),
      seeded,
    );
  });

  it("loses its colours, and is searched for any text as it is typed", async () => {
    expect(plainText("\u001B[1;31mred\u001B[0m\r")).toBe("red");
    expect("GET /a.b (200)".split(phrasePattern("A.B ("))).toEqual(["GET /", "a.b (", "200)"]);
    expect(phrasePattern("a.b").test("a-b")).toBe(false);
    await fc.assert(
      fc.property(fc.string(), (text) => phrasePattern(text).test(`<${text}>`)),
      seeded,
    );
  });
});

describe("the search", () => {
  const hit = (kind: string, name: string, more: Partial<Hit> = {}) => indexHit({ kind, name, to: {}, ...more });
  const index = [
    hit("Node", "box1", { detail: "web", actions: ["Drain"] }),
    hit("Workload", "old-web", { state: "stopped", actions: ["Start"] }),
    hit("Workload", "web-r12", { actions: ["Restart"] }),
    hit("Workload", "web", { actions: ["Restart", "Stop"] }),
  ];
  const titles = (query: string) => findHits(index, query, 10).results.map(({ title }) => title);

  it("ranks the whole name, its start, a part of it, and what stands beside it", () => {
    expect(titles("WEB")).toEqual(["web", "web-r12", "old-web", "box1"]);
    expect(titles("node web")).toEqual(["box1"]);
    expect(findHits(index, "web", 1).count).toBe(4);
  });

  it("finds an action by the start of its label, before or after the name", () => {
    expect(titles("rest web")).toEqual(["Restart web", "Restart web-r12"]);
    expect(titles("web start")).toEqual(["Start old-web"]);
    expect(titles("drain")).toEqual(["Drain box1"]);
  });
});
