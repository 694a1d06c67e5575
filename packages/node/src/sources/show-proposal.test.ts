import { proposalRoutes } from "@aether/core/internal/sources/proposal/routes";
import { assistant, ProposalBench } from "@aether/core/internal/sources/proposal/testing/proposal-bench";
import { blueprintText, workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { volumeText } from "@aether/core/internal/sources/testing/stakes-bench";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it } from "vitest";
import type { FilePlanParts } from "./plan-file.ts";
import { proposalHandlers } from "./proposal-handlers.ts";
import { showProposal, showSubmittedChanges } from "./show-proposal.ts";
import { blueprint, imageLine } from "@aether/core/internal/sources/scope/testing/scope-bench";

const partsOf = (bench: ProposalBench) =>
  ({
    store: { world: bench.world, applied: 1, pinWorld: () => ({ world: bench.world, [Symbol.dispose]: () => undefined }) },
    gateway: { barrier: async () => 1 },
    clock: () => bench.now,
    agents: { ask: async () => [] },
    secrets: { keyring: async () => [] },
  }) as unknown as FilePlanParts;

const having = (text: string): unknown => expect.arrayContaining([expect.stringContaining(text)]);

it("a reviewer sees the keys, the data at stake, a missing secret and the owner, until the plan is stale", async () => {
  const bench = new ProposalBench();
  bench.run({ "db.toml": workloadText(volumeText()) });
  const text = workloadText(`environment.KEY = "\${secrets:key}"\n${volumeText("other")}`);
  const id = bench.propose({ "db.toml": text }, { owner: "ci" });
  const shown = await showProposal(partsOf(bench), id, operator);
  expect(shown).toMatchObject({
    refusal: null,
    plan: {
      changes: [{ keys: expect.arrayContaining([{ key: "environment.KEY", before: null, after: '"${secrets:key}"' }]) }],
      stakes: { volumes: expect.arrayContaining([expect.objectContaining({ volume: "db.0.data", needsConsent: true })]) },
      notes: [expect.stringContaining("the owner ci"), expect.stringContaining("no secret key")],
    },
  });
  const uncompared = { key: "command", before: '["sleep", "(hidden)"]', after: '["sleep", "(hidden, not compared)"]' };
  expect(await showProposal(partsOf(bench), id, assistant)).toMatchObject({
    refusal: { reason: "forbidden" },
    plan: { changes: [{ keys: expect.arrayContaining([uncompared]) }] },
  });
  bench.run({ "db.toml": workloadText(`cpu = 2\n${volumeText()}`) });
  expect(await showProposal(partsOf(bench), id, operator)).toMatchObject({ plan: null, refusal: { reason: "stale" } });
});

it("an author cannot silence the warning that a copy shares a secret", async () => {
  const bench = new ProposalBench();
  const files = { "a.toml": `shared = ["secret:key"]\n${blueprintText("shop", 'environment.KEY = "${secrets:key}"')}` };
  const choices = { name: "shop-pr-1" };
  bench.run(files);
  expect(bench.planned(files, { choices }).plan.warnings).toEqual([]);
  const id = bench.propose(files, { choices });
  expect(await showProposal(partsOf(bench), id, operator)).toMatchObject({ plan: { warnings: having("secret") } });
});

it("only somebody who may propose has a file's text planned", async () => {
  const bench = new ProposalBench();
  const handler = proposalHandlers.find(({ route }) => route === proposalRoutes.routes.plan);
  const payload = { name: "web.toml", text: workloadText() };
  const planAs = (caller: object) => handler?.serve(partsOf(bench), { payload, caller } as never);
  expect(await planAs(assistant)).toMatchObject({ faults: [], plan: { changes: [{ name: "web" }] } });
  expect(await planAs(bench.add("eve", { role: "viewer" }))).toMatchObject({ reason: "forbidden" });
});

it("a new service gets the id that its author's scope has chosen, whoever reviews it", async () => {
  const bench = new ProposalBench();
  bench.run(blueprint("blog"));
  bench.must({ type: "RemoveService", id: "blog-web" });
  bench.settle();
  const as = bench.add("lee", { role: "viewer", proposes: true, scope: { applications: ["shop"] } });
  const id = bench.propose({ "shop.toml": `name = "shop"\n[[services]]\nname = "blog-web"\n${imageLine("shop")}` }, { as });
  expect(await showProposal(partsOf(bench), id, operator)).toMatchObject({ refusal: null });
  expect(bench.try({ type: "ApproveProposal", id })).toMatchObject({
    events: expect.arrayContaining([expect.objectContaining({ type: "ServiceDeclared", id: "shop-blog-web" })]),
  });
});

describe("the changes as they were submitted, for somebody whose scope is newer than the proposal", () => {
  function proposeForShop(others: Record<string, string>) {
    const bench = new ProposalBench();
    bench.run({ "shop.toml": blueprintText("shop"), "blog.toml": blueprintText("blog") });
    return { bench, id: bench.propose({ "shop.toml": blueprintText("shop", "cpu = 2"), ...others }, { as: operator }) };
  }

  async function readAsAda(others: Record<string, string>, earlierScope?: readonly string[]) {
    const { bench: past } = proposeForShop(others);
    const { bench: present, id } = proposeForShop(others);
    if (earlierScope !== undefined) past.add("ada", { scope: { applications: earlierScope } });
    const ada = present.add("ada", { scope: { applications: ["shop"] } });
    return showSubmittedChanges(partsOf(present), async () => past, id, ada);
  }

  it("are shown if that scope has all of the files", async () => {
    expect(await readAsAda({}, ["wiki"])).toMatchObject({ changes: [{ name: "shop" }] });
  });

  it("are refused if a file is another application's", async () => {
    expect(await readAsAda({ "blog.toml": blueprintText("blog") })).toMatchObject({ reason: "forbidden" });
  });
});
