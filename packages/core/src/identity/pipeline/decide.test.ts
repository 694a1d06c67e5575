import { hash } from "node:crypto";
import { expect, it } from "vitest";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { isPipeline, logins } from "../login/state.ts";
import { sampleProvider } from "../login/testing/samples.ts";
import { loginRefusal } from "../login/view.ts";
import { scopeOf } from "../scope/rights.ts";
import { dailyLoginsMax } from "./decide.ts";
import { sampleRule as rule } from "./testing/samples.ts";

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
