import { describe, expect, it } from "vitest";
import { usableToken } from "../../cluster/agent-token/decide.ts";
import { ClusterRecovered } from "../../cluster/cluster/events.ts";
import { imageTokens } from "../../metal/image-token/state.ts";
import { clusterId, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { dayMs } from "../../kernel/person.ts";
import { accessRefusal, allOperators, operatorOf } from "../../cluster/cluster/access.ts";
import { operators, operatorsMax } from "./state.ts";

const add = { type: "AddOperator", id: "oncall", role: "operator" };
const revoke = { type: "RevokeOperator", id: "oncall" };
const record = { type: "RecordCertificate", id: "oncall", role: "operator", issue: 1, until: 600 * dayMs };
const oncall = { name: "oncall", role: "operator" } as const;
const refusal = ({ world }: RulesBench, issue: number, now = 0) =>
  accessRefusal("oncall", issue, operatorOf(world, "oncall"), now)?.message;

function withOncall(more: object = {}): RulesBench {
  const bench = readyCluster(1);
  bench.try({ ...add, ...more });
  return bench;
}

describe("a person's access", () => {
  it("takes with it the tokens that they have made, for good, and no others", () => {
    const bench = withOncall();
    const token = (type: string, digit: string, more = {}) => ({ type, id: digit.repeat(12), hash: digit.repeat(64), ...more });
    for (const type of ["CreateAgentToken", "CreateImageToken"]) {
      bench.try(token(type, "a", { ttlMs: dayMs }), oncall);
      bench.try(token(type, "b", { ttlMs: 60_000 }), oncall);
      bench.try(token(type, "c", { ttlMs: dayMs }));
    }
    bench.now += 60_000;
    const a = "a".repeat(12);
    const b = "b".repeat(12);
    expect(bench.try(revoke)).toMatchObject({ answer: { agentTokens: [a], imageTokens: [a, b] } });
    for (const type of ["CreateAgentToken", "CreateImageToken"])
      expect(bench.outcome(token(type, "d"), oncall)).toBe("unauthenticated");
    bench.try(add);
    expect(usableToken(bench.world, "a".repeat(64), bench.now)).toMatchObject({ message: `token ${a} was revoked` });
    expect(usableToken(bench.world, "c".repeat(64), bench.now)).toMatchObject({ revoked: false });
    expect([...bench.world.all(imageTokens)].map(({ row }) => row.revoked)).toEqual([true, true, false]);
  });

  it("ends with a revocation, which neither a renewal nor adding the name again undoes", () => {
    const bench = withOncall();
    expect([refusal(bench, 1), bench.outcome(add)]).toEqual([undefined, "conflict"]);
    expect([revoke, revoke, record].map((command) => bench.outcome(command))).toEqual([["OperatorRevoked"], [], "conflict"]);
    expect(refusal(bench, 1)).toContain("revoked by ops");
    expect(bench.try(add)).toMatchObject({ answer: { issue: 2 } });
    expect(refusal(bench, 1)).toContain("replaced");
    expect([refusal(bench, 2), bench.outcome(record)]).toEqual([undefined, "conflict"]);
  });

  it("is renewed in the same role only", () => {
    const bench = withOncall();
    expect(bench.outcome({ ...record, role: "viewer" })).toBe("conflict");
    expect([bench.outcome(record), bench.outcome(record)]).toEqual([["CertificateRecorded"], []]);
    expect(operatorOf(bench.world, "oncall")).toMatchObject({ until: record.until, addedBy: "ops" });
  });

  it("is not renewed when it was given for some days", () => {
    const bench = withOncall({ days: 2 });
    expect([bench.outcome(record), refusal(bench, 1, dayMs)]).toEqual(["conflict", undefined]);
    expect(refusal(bench, 1, 3 * dayMs)).toContain("expired");
  });

  it("is left to one of two operators who revoke each other", () => {
    const bench = withOncall();
    bench.try({ ...record, id: "ops", issue: 0 });
    expect(bench.outcome(revoke, oncall)).toBe("conflict");
    bench.try(revoke);
    expect(bench.outcome({ ...revoke, id: "ops" }, oncall)).toBe("unauthenticated");
    expect(bench.outcome({ ...add, id: "other" }, oncall)).toBe("unauthenticated");
  });

  it("before a recovery does not count after it", () => {
    const bench = withOncall();
    bench.try(revoke);
    const upTo = bench.world.get(operators, "oncall")?.index ?? 0;
    bench.world.apply([
      ClusterRecovered.of("home", {
        from: "n1",
        oldClusterId: clusterId,
        clusterId: "cd".repeat(16),
        member: 2,
        upTo,
        chain: "",
      }),
    ]);
    expect([allOperators(bench.world), refusal(bench, 0)]).toEqual([[], undefined]);
    bench.try(add);
    expect(allOperators(bench.world)).toMatchObject([{ row: { issue: 1, revoked: null } }]);
  });

  it("can be given to a known name when there is no room for another", () => {
    const bench = withOncall();
    for (let at = 1; at < operatorsMax; at++) bench.try({ ...add, id: `p${at}` });
    bench.try(revoke);
    expect([bench.outcome({ ...add, id: "other" }), bench.outcome(add)]).toEqual(["too_many", ["OperatorAdded"]]);
  });
});
