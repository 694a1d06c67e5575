import { describe, expect, it } from "vitest";
import { hideAnswer, hideEntry } from "../../api/viewer-filter.ts";
import { registry } from "../../registry.ts";
import { operator } from "../../testing/rules-bench.ts";
import { changedKeys, exportObjects } from "../file/write.ts";
import { listObjects, objectRoutes } from "../object/routes.ts";
import { ApproveProposal } from "../proposal/commands.ts";
import { assistant, ProposalBench } from "../proposal/testing/proposal-bench.ts";
import { objectsIn, type Texts } from "../testing/files.ts";
import { markedFiles } from "../testing/marked-files.ts";
import { planForViewer } from "./viewer-plan.ts";
import { finish } from "../../kernel/steps.ts";

const { "fleet.toml": _fleet, ...files } = markedFiles((place) => `marked-${place}`, "app:1");
const edited = (texts: Texts, from: string, to: string): Texts =>
  Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text.replace(from, to)]));
const wrong = edited(files, "marked-variable", "marked-guess");

function newBench(texts: Texts = files, owner?: string): ProposalBench {
  const bench = new ProposalBench();
  bench.run(texts, owner === undefined ? {} : { owner });
  return bench;
}

function planAsViewer({ world, now }: ProposalBench, texts: Texts) {
  const context = { actor: { ...assistant, role: "operator" as const }, at: now, bits: "0".repeat(32) };
  const planned = finish(planForViewer(registry, world, { objects: objectsIn(texts, world, assistant), replace: true }, context));
  return "rejected" in planned ? expect.unreachable(planned.message) : planned.plan;
}

function exportAsViewer({ world }: ProposalBench): Texts {
  const { objects } = hideAnswer(objectRoutes.routes.list.success, listObjects(world, assistant));
  const exported = exportObjects(objects);
  expect(exported.faults).toEqual([]);
  return Object.fromEntries(exported.files.map(({ name, text }) => [name, text]));
}

describe("a viewer's plan", () => {
  it.each([undefined, "ci"])("is the same whether a guess is right or wrong, with the owner %s", (owner) => {
    const plan = planAsViewer(newBench(files, owner), files);
    expect(planAsViewer(newBench(wrong, owner), files)).toEqual(plan);
    expect(JSON.stringify(plan)).not.toContain("marked-");
  });

  it.each([
    ['name = "shop"', 'name = "store"\nrenamed_from = "shop"'],
    ['name = "web"', 'name = "www"\nrenamed_from = "web"'],
  ])("is the same across a rename of %s", (from, to) => {
    const renamed = edited(files, from, to);
    const plan = planAsViewer(newBench(), renamed);
    expect(plan.faults).toEqual([]);
    expect(planAsViewer(newBench(wrong), renamed)).toEqual(plan);
  });

  it("names the variables that come, go, or may change", () => {
    const { changes } = planAsViewer(newBench(), edited(files, "URL =", "LINK ="));
    const keys = changes.flatMap(changedKeys).filter(({ key }) => key.startsWith("services.web.environment"));
    expect(keys.map(({ key, before, after }) => `${key.split(".").at(-1)}: ${before} -> ${after}`).toSorted()).toEqual([
      'DSN: "(hidden)" -> "(hidden, not compared)"',
      'LINK: null -> "(hidden) ${secrets:shop/key}"',
      'SHARED: "(hidden)" -> "(hidden, not compared)"',
      'URL: "(hidden) ${secrets:shop/key}" -> null',
    ]);
  });

  it("has another revision for other files", () => {
    const bench = newBench();
    expect(planAsViewer(bench, files).revision).not.toBe(planAsViewer(bench, wrong).revision);
  });
});

describe("a viewer's export", () => {
  it("has no value, and is refused when it is applied, in this cluster and in another", () => {
    const bench = newBench();
    const exported = exportAsViewer(bench);
    expect(JSON.stringify(exported)).not.toContain("marked-");
    expect(planAsViewer(bench, exported).changes).toEqual([]);
    for (const cluster of [bench, new ProposalBench()])
      expect(cluster.plan(exported, { replace: true })).toEqual(
        Object.keys(files).map(() => expect.stringMatching(/^invalid: .* has no value for /)),
      );
  });

  it("can be edited and proposed, and its hidden values then stay", () => {
    const bench = newBench();
    const id = bench.propose(edited(exportAsViewer(bench), 'DSN = "(hidden)"', 'DSN = "Host=db;Password=marked-guess"'), {
      replace: true,
    });
    bench.must(ApproveProposal.of(id, {}), operator);
    expect(bench.plan(wrong)).toEqual([]);
  });
});

it.each([undefined, "ci"])("a viewer's proposal fares the same whether a guess is right or wrong, with the owner %s", (owner) => {
  const proposeTo = (stored: Texts) => {
    const done = newBench(stored, owner).tryToPropose(files, { replace: true });
    return "rejected" in done ? done : hideEntry(done).events.map((event) => ({ ...event, id: "" }));
  };
  const ofRight = proposeTo(files);
  expect(proposeTo(wrong)).toEqual(ofRight);
  expect(JSON.stringify(ofRight)).toContain(owner === undefined ? "ProposalSubmitted" : "owner ci");
});
