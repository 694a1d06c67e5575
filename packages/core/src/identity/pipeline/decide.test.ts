import { hash } from "node:crypto";
import { expect, it } from "vitest";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { memberOf, readyCluster, RulesBench, initialise } from "../../testing/rules-bench.ts";
import { isPipeline, logins } from "../login/state.ts";
import { sampleProvider } from "../login/testing/samples.ts";
import { loginRefusal } from "../login/view.ts";
import { scopeOf, shareKeyOf } from "../scope/rights.ts";
import { dailyLoginsMax } from "./decide.ts";
import { sampleRule as rule } from "./testing/samples.ts";
import type { Identity } from "../../kernel/event.ts";
import { trustRules } from "./state.ts";
import { registry } from "../../registry.ts";
import { chooseForNewCluster } from "../../cluster/backup-format/node-things.ts";
import { CreateDashboardLink } from "../dashboard-login/commands.ts";
import { dashboards } from "../dashboard-login/state.ts";

const job = {
  repository: "acme/shop",
  ref: "",
  commit: "9f3c2a1b",
  run: "18123456789",
  startedBy: "",
  keyDigest: "0".repeat(64),
};
const set = (change: object = {}, id = "shop") => ({ type: "SetTrustRule", id, rule: { ...rule, ...change } });
const claims = (...names: string[]) => ({ claims: names.map((name) => ({ name, value: "1" })) });
const logIn = (bench: RulesBench, token: string, id = "shop") =>
  bench.outcome({ type: "RecordPipelineLogin", id, rule, tokenDigest: hash("sha256", token), job, from: "" }, memberOf("n1"));

function loggedIn(id = "shop") {
  const bench = readyCluster(1);
  bench.try(set({}, id));
  logIn(bench, "first", id);
  const name = [...bench.world.all(logins)][0]?.row.sessions[0]?.name ?? "";
  return { bench, name, isValid: () => loginRefusal(bench.world, name, 1, bench.now) === null };
}

it("a job is a program with its rule's scope and lifetime, and even a long name keeps the commit and the run", () => {
  const { bench, name, isValid } = loggedIn("a".repeat(32));
  expect(name).toMatch(/^a+\.9f3c2a1\.run-18123456789\+/);
  expect([scopeOf(bench.world, name), isPipeline(bench.world, name), isValid()]).toEqual([rule.scope, true, true]);
  bench.now += rule.lifetimeMs;
  expect(isValid()).toBe(false);
  expect(logIn(bench, "first", "a".repeat(32))).toBe("unauthenticated");
});

it.each([set({ lifetimeMs: 60_000 }), { type: "RemoveTrustRule", id: "shop" }])(
  "$type ends the rule's logins for good",
  (command) => {
    const { bench, isValid } = loggedIn();
    bench.try(set());
    bench.try(set({}, "other"));
    bench.try({ type: "SetOidcProvider", id: "provider", provider: sampleProvider });
    expect(isValid()).toBe(true);
    bench.try(command);
    expect([isValid(), logIn(bench, "second")]).toEqual([false, "conflict"]);
    bench.try(set());
    expect(logIn(bench, "first")).toBe("unauthenticated");
  },
);

it.each([claims(), claims("repository", "ref"), claims("project_id", "ref"), claims("sub", "sub")])(
  "a rule with %j is refused",
  (change) => {
    expect(readyCluster(1).outcome(set(change))).toBe("invalid");
  },
);

it("no rule makes an operator of the whole cluster, and no login makes a rule", () => {
  const { scope: _scope, ...unscoped } = rule;
  expect(readyCluster(1).outcome({ ...set(), rule: unscoped })).toBe("invalid");
  expect(readyCluster(1).outcome(set(), { role: "operator", name: "ann+0123456789" })).toBe("forbidden");
});

it("a flood of jobs closes only their own rule", () => {
  const { bench } = loggedIn();
  bench.try(set({}, "other"));
  for (let count = 1; count < dailyLoginsMax; count++) logIn(bench, String(count));
  expect(logIn(bench, "last")).toBe("too_many");
  logIn(bench, "last", "other");
  expect(bench.world.count(logins)).toBe(dailyLoginsMax + 1);
});

function addOperator(bench: RulesBench, name: string): Identity {
  bench.try({ type: "AddOperator", id: name, role: "operator" });
  return { name, role: "operator" };
}

it("a rule is suspended with its author, until another operator sets it", () => {
  const { bench, isValid } = loggedIn();
  bench.try(set({}, "other"));
  bench.try(set(), addOperator(bench, "ada"));
  expect(isValid(), "a new author ends no login").toBe(true);
  expect(bench.outcome({ type: "RevokeOperator", id: "ada" })).toEqual(["OperatorRevoked", "TrustRuleSuspended", "LoginsEnded"]);
  expect([isValid(), logIn(bench, "second"), logIn(bench, "third", "other")]).toEqual([false, "unauthenticated", ["LoggedIn"]]);
  bench.try(set());
  expect([isValid(), logIn(bench, "second")]).toEqual([false, ["LoggedIn"]]);
});

it("a backup brings rules into a new cluster, suspended, and none back into a running one", () => {
  const { bench } = loggedIn();
  bench.try(set({}, "other"), addOperator(bench, "ada"));
  bench.try({ type: "RevokeOperator", id: "ada" });
  const things = Array.from(bench.world.all(trustRules), ({ id, row }) => ({ noun: trustRules.name, id, wanted: row }));
  const planFor = ({ world }: RulesBench) =>
    planRestore(registry, world, chooseForNewCluster(registry, things), (noun) => noun === trustRules.name);

  const rebuilt = new RulesBench();
  rebuilt.try(initialise(1));
  rebuilt.world.apply(planFor(rebuilt).things.flatMap(({ events }) => events));
  expect(["shop", "other"].map((id) => rebuilt.world.get(trustRules, id)?.row)).toMatchObject([
    { rule, suspension: "it comes from a backup" },
    { suspension: "its author ada was revoked" },
  ]);
  const again = registry.noun(trustRules.name)?.backup?.restore("shop", undefined, rebuilt.world.get(trustRules, "shop")?.row);
  expect(again).toMatchObject([{}, { reason: "it was not resumed after an earlier restore" }]);

  bench.try({ type: "RemoveTrustRule", id: "shop" });
  bench.try(set({}, "newer"));
  expect(planFor(bench)).toMatchObject({ things: [], kept: [{ id: "shop" }] });
});

it("the jobs of a rule have one share of a member's feeds, and the dashboard's links of one person", () => {
  const { bench } = loggedIn();
  for (let count = 0; count < 25; count++) logIn(bench, String(count));
  const jobs = [...bench.world.all(logins)].flatMap(({ row }) => row.sessions);
  expect(new Set(jobs.map((each) => shareKeyOf(bench.world, each)))).toEqual(new Set(["~rule:shop"]));
  for (const { name, role, issue, until } of jobs) {
    const digest = hash("sha256", name);
    const link = { name, role, issue, notAfter: until, ttlMs: 3_600_000, direct: false, hash: digest };
    bench.try(CreateDashboardLink.of(digest.slice(0, 12), link), memberOf("n1"));
  }
  expect(bench.world.count(dashboards)).toBe(20);
});
