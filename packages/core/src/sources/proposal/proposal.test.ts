import { describe, expect, it } from "vitest";
import type { Command, Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { dayMs } from "../../kernel/person.ts";
import { registry } from "../../registry.ts";
import { memberOf, operator, type Done } from "../../testing/rules-bench.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { serviceVolumeText, volumeText } from "../testing/stakes-bench.ts";
import { ApproveProposal, ExpireProposal, RejectProposal, SubmitProposal } from "./commands.ts";
import { ProposalExpired } from "./events.ts";
import { proposals } from "./state.ts";
import { proposalLimits } from "./submit.ts";
import { assistant, ProposalBench } from "./testing/proposal-bench.ts";
import { samples } from "./testing/samples.ts";
import { RecordPipelineLogin, SetTrustRule } from "../../identity/pipeline/commands.ts";
import { LoginsForgotten } from "../../identity/login/events.ts";
import { blueprint, secretKeys } from "../scope/testing/scope-bench.ts";

const web = (replicas: number) => ({ "web.toml": workloadText(`replicas = ${replicas}`) });
const named = (name: string) => ({ [`${name}.toml`]: workloadText() });
const application = (name: string, more = "") => ({ "a.toml": blueprintText(name, more) });
const approval = (id: string): Command => ApproveProposal.of(id, {});
const rejection = (id: string): Command => RejectProposal.of(id, {});
const outcomeOf = (done: Done | Rejection): string => ("rejected" in done ? `${done.reason}: ${done.message}` : "done");
const replicasIn = ({ world }: ProposalBench) => world.get(workloads, "web")?.row.spec.replicas;

function withProposal() {
  const bench = new ProposalBench();
  bench.applyFiles(web(1));
  return { bench, id: bench.propose(web(2)) };
}

describe("an approval", () => {
  it("writes the plan and both names in one entry, once", () => {
    const { bench, id } = withProposal();
    expect(replicasIn(bench)).toBe(1);
    const planned = bench.planned(web(2)).events;
    expect(bench.try(approval(id))).toMatchObject({ events: [{ type: "ProposalApproved", author: "assistant" }, ...planned] });
    expect(replicasIn(bench)).toBe(2);
    expect(outcomeOf(bench.try(approval(id)))).toBe(`illegal_transition: proposal ${id} was approved by ops`);
  });

  it.each([2, 3])("is stale once somebody has set %d replicas", (replicas) => {
    const { bench, id } = withProposal();
    bench.applyFiles(web(replicas));
    expect(outcomeOf(bench.try(approval(id)))).toMatch(/^stale/);
    expect(replicasIn(bench)).toBe(replicas);
  });

  it("outlasts a change of another object, but not a new owner of its own", () => {
    const { bench, id } = withProposal();
    const other = bench.propose(named("other"));
    bench.applyFiles(web(1), { owner: "ci" });
    expect(outcomeOf(bench.try(approval(other)))).toBe("done");
    expect(outcomeOf(bench.try(approval(id)))).toMatch(/^stale.* ci/);
  });

  it.each([
    ["volume", workloadText(volumeText()), workloadText(volumeText("other"))],
    ["service", blueprintText("shop", serviceVolumeText(), "db"), blueprintText("shop", serviceVolumeText(), "store")],
  ])("must name the data that a renamed %s leaves", (_what, before, after) => {
    const bench = new ProposalBench();
    bench.run({ "db.toml": before });
    const id = bench.propose({ "db.toml": after });
    expect(outcomeOf(bench.try(approval(id)))).toContain("db.0.data");
    const confirmVolumes = bench.stakes({ "db.toml": after }).asks;
    expect(outcomeOf(bench.try(ApproveProposal.of(id, { confirmVolumes })))).toBe("done");
  });

  it("is refused to a program, and to whom a program has added", () => {
    const { bench, id } = withProposal();
    const program = bench.add("ci", { program: true });
    for (const actor of [program, bench.add("puppet", {}, program)])
      for (const command of [approval(id), rejection(id)]) expect(outcomeOf(bench.try(command, actor))).toContain("a program");
  });

  it("is refused to the author under any of their names", () => {
    const bench = new ProposalBench();
    const ada = bench.add("ada");
    const id = bench.propose(web(1), { as: ada });
    const login: Identity = { name: "ada+0123456789", role: "operator" };
    for (const actor of [ada, login, bench.add("puppet", {}, ada)])
      expect(outcomeOf(bench.try(approval(id), actor))).toContain("needs another person's approval");
    const ofLogin = bench.propose(web(1), { as: login });
    expect(outcomeOf(bench.try(approval(ofLogin), { ...login, name: "renamed+0123456789" }))).toContain("same person");
    expect(outcomeOf(bench.try(approval(ofLogin), { ...login, name: "ada+9876543210" }))).toBe("done");
  });

  it("may come from whoever has set up the assistant", () => {
    const bench = new ProposalBench();
    const ada = bench.add("ada");
    const id = bench.propose(web(1), { as: bench.add("bot", { role: "viewer", proposes: true }, ada) });
    expect(outcomeOf(bench.try(approval(id), ada))).toBe("done");
  });

  it("is refused once the author is revoked, also if the name gets a new key", () => {
    const { bench, id } = withProposal();
    bench.must({ type: "RevokeOperator", id: assistant.name, reason: "leaked" });
    expect(outcomeOf(bench.try(approval(id)))).toContain("revoked");
    bench.add(assistant.name, { role: "viewer", proposes: true });
    expect(outcomeOf(bench.try(approval(id)))).toContain("revoked");
    expect(outcomeOf(bench.try(approval(bench.propose(web(2)))))).toBe("done");
  });

  it("needs a scope that has all of the plan", () => {
    const bench = new ProposalBench();
    for (const name of ["shop", "blog"]) bench.run(application(name));
    const ada = bench.add("ada", { scope: { applications: ["shop"] } });
    const foreign = bench.propose(application("blog", "instances = 3"));
    for (const command of [approval(foreign), rejection(foreign)])
      expect(outcomeOf(bench.try(command, ada))).toMatch(/^not_found/);
    expect(outcomeOf(bench.try(approval(bench.propose(application("shop", "instances = 3"))), ada))).toBe("done");
  });
});

describe("a proposal", () => {
  it("needs the right, a reason, and a change of applications or workloads", () => {
    const { bench } = withProposal();
    expect(outcomeOf(bench.tryToPropose(web(3), { as: bench.add("eve", { role: "viewer" }) }))).toMatch(/^forbidden/);
    expect(outcomeOf(bench.try(SubmitProposal.of("new", { request: { objects: [] }, reason: " " })))).toContain("needs a reason");
    expect(outcomeOf(bench.tryToPropose(web(1), { as: operator }))).toContain("is as the files say");
    expect(outcomeOf(bench.tryToPropose(web(3), { owner: "git:fleet" }))).toContain("git source");
    const pool = { "fleet.toml": "[pools.batch]" };
    expect(outcomeOf(bench.tryToPropose(pool))).toContain("not pool batch");
    bench.applyFiles(pool, { owner: "ci" });
    expect(outcomeOf(bench.tryToPropose(web(3), { owner: "ci", prune: true }))).toContain("not pool batch");
  });

  it("stays within its author's scope", () => {
    const bench = new ProposalBench();
    bench.run(application("shop"));
    const as = bench.add("lee", { role: "viewer", proposes: true, scope: { applications: ["shop"] } });
    for (const files of [web(1), application("blog"), application("shop", 'environment.KEY = "${secrets:bank/key}"')])
      expect(outcomeOf(bench.tryToPropose(files, { as }))).toMatch(/^forbidden/);
    expect(outcomeOf(bench.try(approval(bench.propose(application("shop", "cpu = 2"), { as }))))).toBe("done");
  });

  it("is made once, however often it is sent", () => {
    const { bench, id } = withProposal();
    expect(bench.propose(web(2))).toBe(id);
    expect(bench.world.count(proposals)).toBe(1);
  });

  it("is withdrawn by its author, and not by another proposer", () => {
    const { bench, id } = withProposal();
    expect(outcomeOf(bench.try(rejection(id), bench.add("eve", { role: "viewer", proposes: true })))).toMatch(/^forbidden/);
    bench.must(rejection(id), assistant);
    expect(outcomeOf(bench.try(approval(id)))).toContain("was rejected by assistant");
  });

  it("raises an alert until it expires, and is forgotten a week later", () => {
    const { bench, id } = withProposal();
    const noun = registry.noun(proposals.name);
    const readRow = () => bench.world.get(proposals, id)?.row;
    const check = () => noun?.conditions?.[0]?.check(readRow(), id, bench.world, bench.now);
    const runWhenDue = (): void => {
      expect(noun?.due?.(readRow())).toBe(bench.now);
      const wakeup = { changed: new Set<string>(), sweep: false, due: [{ noun: proposals.name, id, at: bench.now }] };
      for (const command of noun?.controller?.reconcile(bench.world, wakeup, bench.now) ?? [])
        bench.must(command, memberOf("n1"));
    };
    bench.must(ExpireProposal.of(id, {}), memberOf("n1"));
    expect(check()).toMatchObject({ summary: `proposal ${id} of assistant for workload web waits for approval` });
    bench.run(web(7));
    expect(check()).toMatchObject({
      summary: expect.stringContaining("is stale"),
      next: { command: `aether proposal reject ${id}` },
    });
    bench.now += proposalLimits.lifetimeMs;
    expect(outcomeOf(bench.try(approval(id)))).toContain("has expired");
    runWhenDue();
    expect(check()).toBeNull();
    bench.now += 7 * dayMs;
    runWhenDue();
    expect(readRow()).toBeUndefined();
  });
});

describe("the limits hold for", () => {
  it("the size", () => {
    const bench = new ProposalBench();
    const objects = [{ kind: "workload", name: "web", spec: "x".repeat(proposalLimits.requestBytes) }];
    expect(outcomeOf(bench.tryToPropose({}, { objects }))).toMatch(/^too_large/);
    const many = Object.fromEntries(Array.from({ length: 21 }, (_, number) => [`w${number}.toml`, workloadText()]));
    expect(outcomeOf(bench.tryToPropose(many))).toContain("at most 20 objects");
  });

  it("the open ones of an author, and of all", () => {
    const bench = new ProposalBench();
    for (const author of ["a", "b", "c", "d", "e"].map((name) => bench.add(name))) {
      for (let number = 0; number < 10; number++) bench.propose(named(`w${number}`), { as: author });
      expect(outcomeOf(bench.tryToPropose(web(1), { as: author }))).toContain("has 10 open proposals");
    }
    expect(outcomeOf(bench.tryToPropose(web(1)))).toContain("the cluster has 50 open proposals");
  });

  it("those that have ended", () => {
    const bench = new ProposalBench();
    const open = bench.propose(web(2), { as: operator });
    for (let number = 0; number < 50; number++) bench.must(rejection(bench.propose(web(1))));
    expect(outcomeOf(bench.tryToPropose(web(1)))).toContain("within a day");
    for (let count = bench.world.count(proposals); count < proposalLimits.rows; count++)
      bench.apply([{ ...samples[0]!, id: String(count) }, ProposalExpired.of(String(count), {})]);
    bench.now += dayMs;
    bench.propose(web(1));
    expect(bench.world.count(proposals)).toBe(proposalLimits.rows);
    expect(bench.world.get(proposals, open)).toBeDefined();
  });
});

describe("the proposal of a pipeline", () => {
  const rule = {
    issuer: "https://ci.invalid",
    claims: [{ name: "repository_id", value: "74" }],
    role: "viewer",
    proposes: true,
    scope: { applications: ["shop"] },
    lifetimeMs: 60_000,
  } as const;

  function logIn(bench: ProposalBench, run: number): Identity {
    bench.must(SetTrustRule.of("shop", { rule }));
    const tokenDigest = run.toString(16).repeat(64);
    const job = {
      repository: "acme/shop",
      ref: "main",
      commit: "9f3c2a1",
      run: String(run),
      startedBy: "ada",
      keyDigest: tokenDigest,
    };
    const done = bench.try(RecordPipelineLogin.of("shop", { rule, tokenDigest, job, from: "127.0.0.1" }), memberOf("n1"));
    if ("rejected" in done) throw new Error(done.message);
    return { name: (done.answer as Identity).name, role: "viewer" };
  }

  it.for([
    { type: "RemoveTrustRule", id: "shop" },
    { type: "RevokeOperator", id: "ada" },
    SetTrustRule.of("shop", { rule: { ...rule, claims: [{ name: "repository_id", value: "75" }] } }),
  ])("ends with its rule by $type, also when its login is forgotten", (command) => {
    const bench = new ProposalBench();
    const ids = [bench.propose(blueprint("shop"), { as: logIn(bench, 1) }), bench.propose(web(1))];
    const states = () => ids.map((id) => bench.world.get(proposals, id)?.row.state);
    bench.apply([LoginsForgotten.of("1".repeat(10), {})]);
    bench.must(SetTrustRule.of("shop", { rule }), bench.add("ada"));
    expect(states()).toEqual(["open", "open"]);
    bench.must(command);
    expect(states()).toEqual(["rejected", "open"]);
  });

  it.each([
    ["bank/key", /^done/],
    ["shop/key", /^stale.*the secret shop\/key/],
  ])("keeps its scope after the login, when another application has taken %s", (taken, outcome) => {
    const bench = new ProposalBench();
    const id = bench.propose(blueprint("shop", secretKeys("shop/key")), { as: logIn(bench, 1) });
    bench.apply([LoginsForgotten.of("1111111111", {})]);
    bench.run(blueprint("bank", secretKeys(taken)));
    expect(outcomeOf(bench.try(approval(id)))).toMatch(outcome);
  });

  it("counts against one limit for all jobs of its rule", () => {
    const bench = new ProposalBench();
    for (let run = 0; run < 10; run++) bench.propose(blueprint("shop"), { as: logIn(bench, run) });
    expect(outcomeOf(bench.tryToPropose(blueprint("shop"), { as: logIn(bench, 10) }))).toContain("has 10 open proposals");
  });
});
