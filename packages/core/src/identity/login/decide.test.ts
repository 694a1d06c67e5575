import { describe, expect, it } from "vitest";
import { LogTimeRewound } from "../../cluster/cluster/events.ts";
import { timeRules } from "../../cluster/cluster/repair-time.ts";
import { qualifiedPersonName } from "../../kernel/grammar.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { loginIdOf, loginName } from "../../kernel/person.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { SetOidcProvider } from "./commands.ts";
import { sessionsMax } from "./events.ts";
import { chooseGrant } from "./group-roles.ts";
import { loginKeptMs, logins } from "./state.ts";
import { sampleProvider as provider } from "./testing/samples.ts";
import { loginRefusal } from "./view.ts";

const id = "0123456789";
const name = `ann.muller+${id}`;
const [platform, staff] = provider.grants;
const member = memberOf("n1");
const set = (change: object = {}) => ({ type: "SetOidcProvider", id: "provider", provider: { ...provider, ...change } });
const { issuer, clientId } = provider;
const record = { type: "RecordLogin", id, issuer, clientId, subject: "ann", account: "Ann.Müller@example.org", from: "" };
const logIn = (bench: RulesBench, change: object = {}) => bench.outcome({ ...record, grant: platform, ...change }, member);
const states = ({ world, now }: RulesBench, ...issues: (number | undefined)[]) =>
  issues.map((issue) => loginRefusal(world, name, issue, now)?.message.split(" ").at(-1) ?? "valid");

function loggedInTwice(): RulesBench {
  const bench = readyCluster(1);
  bench.try(set());
  logIn(bench);
  logIn(bench, { grant: staff });
  return bench;
}

describe("a login", () => {
  it("lasts its lifetime beside the person's others, and one that a member has not applied is not accepted yet", () => {
    const bench = loggedInTwice();
    bench.now += provider.lifetimeMs - 1;
    expect(states(bench, 1, 2, undefined, 3)).toEqual(["valid", "valid", "valid", "yet"]);
    bench.now += 1;
    expect(states(bench, 1, undefined)).toEqual(["expired", "ended"]);
    logIn(bench);
    expect(states(bench, 1, 3)).toEqual([expect.not.stringMatching("valid"), "valid"]);
  });

  it.each([{ type: "EndLogins", id }, set({ grants: [staff] }), { type: "RemoveOidcProvider", id: "provider" }])(
    "takes the person's join tokens with it by $type, and not by a logout",
    (end) => {
      const bench = loggedInTwice();
      bench.try({ type: "CreateAgentToken", id: "a".repeat(12), hash: "a".repeat(64) }, { name, role: "operator" });
      logIn(bench);
      expect(bench.outcome({ type: "EndLogins", id, issue: 1 }, member)).toEqual(["LoginsEnded"]);
      expect(bench.outcome(end)).toContain("AgentTokenRevoked");
    },
  );

  it("that was revoked while the log was ahead is not revived by a login after the repair of its time", () => {
    const bench = readyCluster(1);
    bench.try(set());
    const to = bench.now;
    bench.now += 365 * 86_400_000;
    logIn(bench);
    bench.try({ type: "EndLogins", id });
    bench.world.apply([LogTimeRewound.of("home", { from: bench.now, to, rules: timeRules, opaque: [] })], { at: to });
    // The certificate bears an end in a year, and outlasts the row.
    bench.now = to + provider.lifetimeMs + loginKeptMs;
    expect(bench.outcome({ type: "ForgetLogins", id }, member)).toEqual(["LoginsForgotten"]);
    logIn(bench);
    expect(states(bench, 1, bench.world.get(logins, id)?.row.issue)).toEqual(["ended", "valid"]);
  });

  it("ends alone by a logout, and with all others by a revocation, which a new login does not undo", () => {
    const bench = loggedInTwice();
    bench.try({ type: "EndLogins", id, issue: 1 }, member);
    expect(states(bench, 1, 2)).toEqual(["ended", "valid"]);
    bench.try({ type: "EndLogins", id });
    logIn(bench);
    expect(states(bench, 1, 2, 3)).toEqual(["ended", "ended", "valid"]);
  });

  it("ends with its grant, its issuer or the provider, and none begins on settings that are gone", () => {
    const bench = loggedInTwice();
    expect(bench.try(set({ grants: [staff] }))).toMatchObject({ answer: { ended: 1 } });
    expect([logIn(bench), ...states(bench, 1, 2)]).toEqual(["conflict", "ended", "valid"]);
    bench.try(set({ issuer: "https://other.example.org" }));
    expect([logIn(bench), ...states(bench, 2)]).toEqual(["conflict", "ended"]);
    const other = loggedInTwice();
    other.try({ type: "RemoveOidcProvider", id: "provider" });
    expect([logIn(other), ...states(other, 1, 2)]).toEqual(["conflict", "ended", "ended"]);
  });

  it("leaves a bounded row, which goes a day after its last certificate", () => {
    const bench = loggedInTwice();
    for (let more = 0; more < sessionsMax - 1; more++) logIn(bench);
    expect(states(bench, 1, 2)).toEqual(["ended", "valid"]);
    bench.try({ type: "EndLogins", id });
    bench.now += provider.lifetimeMs + loginKeptMs - 1;
    expect(bench.outcome({ type: "ForgetLogins", id }, member)).toEqual([]);
    bench.now += 1;
    expect(bench.world.due(bench.now)).toMatchObject([{ noun: "login", id }]);
    bench.try({ type: "ForgetLogins", id }, member);
    expect(bench.world.count(logins)).toBe(0);
  });

  it("is refused to another subject with the same id", () => expect(logIn(loggedInTwice(), { subject: "eve" })).toBe("conflict"));

  it("gives no way to lasting access, and cannot lock out the last operator with an access file", () => {
    const bench = loggedInTwice();
    const ann = { name, role: "operator" } as const;
    const lasting = [
      { type: "AddOperator", id: "ann", role: "operator" },
      { type: "RecordCertificate", id: "ann", role: "operator", issue: 0, until: 1 },
      set({ clientId: "own" }),
    ];
    expect(lasting.map((command) => bench.outcome(command, ann))).toEqual(["forbidden", "forbidden", "forbidden"]);
    for (const other of ["a", "b"]) bench.try({ type: "AddOperator", id: other, role: "operator" });
    const revoked = ["a", "b"].map((other) => bench.outcome({ type: "RevokeOperator", id: other }, ann));
    expect(revoked).toEqual([["OperatorRevoked"], "conflict"]);
  });
});

describe("the provider", () => {
  it.each([
    { issuer: "http://id.example.org" },
    { issuer: "https://a:b@id.example.org" },
    { lifetimeMs: 43_200_001 },
    { grants: [] },
  ])("cannot have %j", (change) => expect(SetOidcProvider.parse(set(change))).toMatchObject({ reason: "invalid" }));

  it("grants only tenants that exist", () => {
    expect(readyCluster(1).outcome(set({ grants: [{ ...staff, tenant: "shop" }] }))).toBe("not_found");
  });

  it("gives the first grant that fits, or says what it saw", () => {
    const shop = { group: "staff", role: "operator", tenant: "shop" } as const;
    const choose = (groups: string[], requested = {}) => chooseGrant([...provider.grants, shop], "ann", groups, requested);
    expect(choose(["staff", "platform"])).toBe(platform);
    expect(choose(["staff", "platform"], { role: "viewer" })).toBe(staff);
    expect(choose(["staff"], { tenant: "shop" })).toBe(shop);
    expect(choose(["staff"], { tenant: "bank" })).toHaveProperty("message", "ann may log in only as viewer or operator@shop");
    expect(choose(["Staff", "a\nb"])).toHaveProperty("message", expect.stringContaining('groups seen: "Staff", "a\\nb"'));
  });
});

it.each(["Ann.Müller@example.org", "admin", "deploy@shop", "a@b@c", "王芳", "x+9999999999", "-", "a".repeat(255)])(
  "the account %s gets a name that no access file has, in the tenant of its grant only",
  (account) => {
    for (const tenant of [undefined, "shop", "t".repeat(48)]) {
      const made = loginName(account, id, tenant);
      expect([loginIdOf(made), tenantOf({ name: made }), qualifiedPersonName.pattern.test(made)]).toEqual([id, tenant, false]);
    }
  },
);
