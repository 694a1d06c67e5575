import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AgentJoined, AgentLost, AgentReturned } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { ClusterRecovered } from "../../cluster/cluster/events.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { operatorOf } from "../../cluster/cluster/access.ts";
import { SecretRemoved, SecretSet } from "../../workloads/secret/events.ts";
import { clusterId, memberOf, operator, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import {
  AbandonRotation,
  AbortRotation,
  AdvanceRotation,
  EndRotationOverlap,
  RecordRotationReceipt,
  StartRotation,
} from "./commands.ts";
import { rotationController } from "./controller.ts";
import { findPendingHolders } from "./holders.ts";
import { lastRotation, type RotationRow } from "./state.ts";
import { phaseRoles, phases, rotationTransitions, secretFault } from "./transitions.ts";
import { sampleRule } from "../pipeline/testing/samples.ts";
import { suspensionRefusal } from "../login/view.ts";

const ca = (n: number) => ({ pin: String(n).padStart(32, "0"), certificate: `CA ${n}` });
const keyId = "c".repeat(16);
const overlapMs = 60_000;
const start = (from: number, to: number) =>
  StartRotation.of("current", { previous: ca(from), previousKeyId: keyId, next: ca(to), overlapMs });
const abort = AbortRotation.of("current", {});
const finish = EndRotationOverlap.of("current", {});
const leader = memberOf("n1");
const members = ["member:n1", "member:n2", "member:n3"];
const sealed = SecretSet.of("db", { sealed: { keyId, data: "A".repeat(40) } });

/** Three members, the agent a1, and the people ops and alice. */
function cluster() {
  const bench = readyCluster(3);
  const happen = (event: DomainEvent) => bench.world.apply([event], { actor: leader, at: bench.now });
  bench.try({ type: "RecordCertificate", id: "ops", role: "operator", issue: 0, until: 1e12 });
  bench.try({ type: "AddOperator", id: "alice", role: "operator" });
  happen(AgentJoined.of("a1", { key: "a".repeat(64), token: "b".repeat(12), profile: defaultProfile, address: "127.0.0.1" }));
  const row = (): RotationRow => lastRotation(bench.world) ?? expect.unreachable();
  const receipt = (id: string, phase = row().phase) => {
    const incarnation = incarnationOf(bench, id);
    return bench.outcome(RecordRotationReceipt.of(id, { number: row().number, phase, incarnation }), leader);
  };
  /** Gives receipts, lets the controller act, and returns the phase. */
  const step = (...ids: readonly string[]) => {
    for (const id of ids) receipt(id);
    for (let pass = 0; pass < 2; pass++)
      for (const command of rotationController.reconcile(bench.world, { changed: new Set(), due: [], sweep: true }, bench.now))
        bench.try(command, leader);
    return row().phase;
  };
  const holders = () => Array.from(findPendingHolders(bench.world, row(), bench.now), ({ kind, name }) => `${kind}:${name}`);
  return { bench, happen, row, receipt, step, holders };
}

function incarnationOf({ world }: RulesBench, id: string): number {
  if (id.startsWith("member:")) return Number(id.at(-1));
  return id === "agent:a1" ? (world.get(agents, "a1")?.row.incarnation ?? 0) : Number(id === "person:alice");
}

function inOverlap() {
  const c = cluster();
  c.bench.try(start(1, 2));
  c.step(...members);
  c.step(...members);
  return c;
}

describe("a rotation of the cluster secret", () => {
  it("ends without waiting for the overlap when everybody has moved, and remembers the old CA", () => {
    const { step, row, holders, bench } = inOverlap();
    expect(holders()).toEqual(["person:alice", "person:ops", "agent:a1"]);
    expect([step("person:alice", "person:ops"), step("agent:a1")]).toEqual(["reissuing", "switching"]);
    expect([step(...members), step(...members)]).toEqual(["retiring", "done"]);
    expect(row()).toMatchObject({ leftBehind: { count: 0 }, retired: [ca(1)] });
    expect([start(2, 1), start(2, 2), start(2, 3)].map((command) => bench.outcome(command))).toEqual([
      "conflict",
      "conflict",
      ["RotationStarted"],
    ]);
    expect(holders()).toEqual(members);
  });

  it("suspends the trust rules at its end, also one that was set on the way", () => {
    const { step, bench } = inOverlap();
    step("person:alice", "person:ops", "agent:a1");
    expect(step(...members)).toBe("retiring");
    bench.try({ type: "SetTrustRule", id: "shop", rule: sampleRule });
    step(...members);
    expect(suspensionRefusal(bench.world, "shop")?.message).toContain("the cluster secret was rotated");
  });

  it("leaves behind people and lost agents when the overlap is over, but never its operator or an agent that is heard", () => {
    const { step, row, bench, happen } = inOverlap();
    bench.now = row().since + overlapMs;
    expect([step(), row().overlapEnded, step("person:ops")]).toEqual(["reissuing", true, "reissuing"]);
    happen(AgentLost.of("a1", {}));
    expect([step(), row().leftBehind]).toEqual(["switching", { count: 2, ids: ["person:alice", "agent:a1"] }]);
  });

  it("revokes the people that it leaves behind, so that the next one does not wait for them", () => {
    const { step, bench, holders } = inOverlap();
    bench.try(finish);
    expect([step("agent:a1", "person:ops"), step(...members), step(...members)]).toEqual(["switching", "retiring", "done"]);
    expect(operatorOf(bench.world, "alice")?.revoked?.reason).toContain("left behind by rotation 1");
    bench.try(start(2, 3));
    expect([step(...members), step(...members), holders()]).toEqual(["reissuing", "reissuing", ["person:ops", "agent:a1"]]);
  });

  it("waits for whoever ends the overlap, in place of who started it", () => {
    const { step, bench } = inOverlap();
    bench.try(finish, { name: "alice", role: "operator" });
    expect([step("agent:a1"), step("person:alice")]).toEqual(["reissuing", "switching"]);
  });

  it("does not wait for a person who is revoked", () => {
    const { step, bench } = inOverlap();
    bench.try({ type: "RevokeOperator", id: "alice" });
    expect(step("agent:a1", "person:ops")).toBe("switching");
  });

  it("does not take the receipt of a box for the one that replaces it", () => {
    const { step, holders, happen } = inOverlap();
    step("agent:a1");
    happen(AgentJoined.of("a1", { key: "d".repeat(64), token: "b".repeat(12), profile: defaultProfile, address: "127.0.0.1" }));
    expect(holders()).toContain("agent:a1");
  });

  it("waits anew for agents and an operator after a recovery, which gives them certificates of the old CA", () => {
    const { step, holders, happen, bench } = inOverlap();
    step("agent:a1", "person:ops");
    const facts = { from: "n1", oldClusterId: clusterId, clusterId: "f".repeat(32), member: 4, chain: "0".repeat(64) };
    happen(ClusterRecovered.of("home", { ...facts, upTo: bench.world.index }));
    expect([step(...members), holders()]).toEqual(["reissuing", ["person:ops", "agent:a1"]]);
  });

  it("is neither started nor finished by a login, which could leave no operator with an access file", () => {
    const ann = { name: "ann+3f9a1c2b7d", role: "operator" } as const;
    expect([cluster().bench.outcome(start(1, 2), ann), inOverlap().bench.outcome(finish, ann)]).toEqual([
      "forbidden",
      "forbidden",
    ]);
  });

  it.each([
    ["reissuing", 3, "aborted"],
    ["switching", 1, "aborted"],
    ["reissuing", 1, "reissuing"],
    ["switching", 2, "switching"],
  ] as const)("in %s, recovered with nothing but CA %i, is %s", (phase, own, after) => {
    const { step, row, happen, bench } = inOverlap();
    if (phase === "switching") step("agent:a1", "person:ops", "person:alice");
    const abandon = AbandonRotation.of("current", { number: 1, pin: ca(own).pin });
    expect(bench.outcome(abandon, leader)).toEqual([]);
    const facts = { from: "n1", oldClusterId: clusterId, clusterId: "f".repeat(32), member: 4, chain: "0".repeat(64) };
    happen(ClusterRecovered.of("home", { ...facts, upTo: bench.world.index }));
    bench.try(abandon, leader);
    expect([row().phase, bench.outcome(start(own, 4))]).toEqual([after, after === "aborted" ? ["RotationStarted"] : "conflict"]);
  });

  it("can be aborted until the new CA signs, and runs alone", () => {
    const { bench, step } = cluster();
    const outcomes = [abort, finish, start(1, 2), start(1, 2), start(1, 3), abort, start(1, 2)].map((one) => bench.outcome(one));
    expect(outcomes).toEqual([
      "conflict",
      "conflict",
      ["RotationStarted"],
      [],
      "conflict",
      ["RotationAborted"],
      ["RotationStarted"],
    ]);
    expect([step(...members), bench.outcome(abort)]).toEqual(["reissuing", "conflict"]);
  });

  it("lets members of neighbouring phases accept each other and what the other signs", () => {
    for (const phase of phases)
      for (const next of Object.values(rotationTransitions[phase])) {
        const a = phaseRoles[phase];
        const b = phaseRoles[next];
        expect(a.trusts, `${phase} ${next}`).toEqual(expect.arrayContaining([b.shows, b.signs]));
        expect(b.trusts, `${phase} ${next}`).toEqual(expect.arrayContaining([a.shows, a.signs]));
      }
  });

  it("advances only on the receipts of that phase, in any order of events", async () => {
    const everybody = [...members, "agent:a1", "person:ops", "person:alice"];
    const acts = fc.oneof(
      { weight: 6, arbitrary: fc.subarray(everybody) },
      { weight: 6, arbitrary: fc.constant("advance") },
      { weight: 3, arbitrary: fc.constantFrom("late", "time", "finish", "lose", "hear", "seal", "reseal", "reseal") },
    );
    const reached = new Set<string>();
    const property = fc.property(fc.array(acts, { minLength: 60, maxLength: 90 }), (script) => {
      const { bench, happen, row, receipt } = cluster();
      bench.try(start(1, 2));
      const model = { given: new Set<string>(), isLost: false, isSealed: false, isOver: false };
      for (const act of script) {
        const { phase, since } = row();
        for (const id of typeof act === "string" ? [] : act) {
          receipt(id);
          model.given.add(`${phase} ${id}`);
        }
        if (act === "late") for (const id of everybody) if (phase !== "distributing") receipt(id, "distributing");
        if (act === "time") bench.now += overlapMs / 2;
        if (act === "finish") model.isOver ||= !("rejected" in bench.try(finish, operator));
        if (act === "lose" || act === "hear") model.isLost = act === "lose";
        if (act === "lose") happen(AgentLost.of("a1", {}));
        if (act === "hear") happen(AgentReturned.of("a1", {}));
        if (act === "seal") happen(sealed);
        if (act === "reseal" && model.isSealed) happen(SecretRemoved.of("db", {}));
        if (act === "seal" || act === "reseal") model.isSealed = act === "seal";
        if (act !== "advance") continue;
        bench.try(finish, leader);
        model.isOver ||= phase === "reissuing" && bench.now >= since + overlapMs;
        bench.try(AdvanceRotation.of("current", { number: 1, from: phase }), leader);
        const others = model.isOver ? ["person:ops", ...(model.isLost ? [] : ["agent:a1"])] : everybody;
        const needed = phase === "reissuing" ? [...members, ...others] : members;
        const isSealed = model.isSealed && (phase === "reissuing" || phase === "switching");
        const isFree = !isSealed && needed.every((id) => model.given.has(`${phase} ${id}`));
        expect(row().phase).toBe(isFree ? (rotationTransitions[phase].advance ?? phase) : phase);
        reached.add(row().phase);
      }
    });
    await fc.assert(property, { numRuns: 100, seed: 16 });
    expect(reached).toContain("done");
  });

  it.each(["short", `${"a".repeat(32)}\n${"b".repeat(32)}`, ` ${"a".repeat(32)}`, "a".repeat(4_097)])(
    "refuses unfit secret %#",
    (secret) => {
      expect(secretFault(secret)).not.toContain(secret);
    },
  );
});
