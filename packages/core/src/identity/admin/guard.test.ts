/** Each way by which an operator could reach a member's machine, or become an admin. */
import { describe, expect, it } from "vitest";
import { AgentJoined } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { adminNames, isAdmin } from "../../cluster/cluster/access.ts";
import { ClusterRecovered } from "../../cluster/cluster/events.ts";
import type { Command } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { byName } from "../../kernel/world.ts";
import { fleetWith, MachineBench } from "../../metal/machine/testing/machine-bench.ts";
import { registry } from "../../registry.ts";
import { clusterId, initialise, memberOf, operator, readyCluster, RulesBench } from "../../testing/rules-bench.ts";
import { signerPolicyOf, trustInWorld } from "../signature/state.ts";
import { digestOf, subjectId, type Subject } from "../signature/subject.ts";
import { makeKey } from "../signature/testing/keys.ts";
import { signatureFault } from "../signature/trust.ts";
import { guardAdminActs } from "./guard.ts";
import { findOpenings, memberAccessRefusal } from "./openings.ts";
import { operators } from "../operator/state.ts";
import { sampleRule } from "../pipeline/testing/samples.ts";
import { sealedSample } from "../../workloads/secret/testing/samples.ts";

const ada = makeKey("ada");
const eve = makeKey("eve");
const person = (name: string): Identity => ({ name, role: "operator" });
const oncall = person("oncall");
const login = person("ada+0123456789");
const setSigners = (key = ada, threshold = 1) => ({
  type: "SetSigners",
  id: "current",
  policy: { signers: [key.signer], threshold },
});
const subject: Subject = { namespace: "aether-release", digest: `sha256:${"a".repeat(64)}`, version: "0.7.0" };
const id = subjectId(subject);
const sign = (key = ada, what: Subject = subject) => ({
  type: "AddSignature",
  id: subjectId(what),
  subject: what,
  signature: key.endorse(what),
});
const exempt = { type: "ExemptSubject", id, subject, reason: "urgent" };
const setAdmin = (name: string, admin: boolean) => ({ type: "SetAdmin", id: name, admin });
const label = (node: string, key = "allow-member-access") => ({ type: "LabelAgent", id: node, labels: { [key]: "yes" } });
const ca = (digit: string) => ({ pin: digit.repeat(32), certificate: "CA" });
const redfish = { type: "redfish", url: "https://192.0.2.9", user: "root", password: "${secrets:bmc/password}" };

/** Members on hosts; `ops` has bootstrap's certificate. */
function cluster(hasSigners = true): RulesBench {
  const bench = new RulesBench();
  bench.try({ ...initialise(1), provider: "hosts" });
  bench.try({ type: "RecordCertificate", id: "ops", role: "operator", issue: 0, until: 1e12 });
  bench.try({ type: "AddOperator", id: "oncall", role: "operator" });
  for (const node of ["n1", "a1"])
    bench.world.apply([
      AgentJoined.of(node, { key: "a".repeat(64), token: "b".repeat(12), profile: defaultProfile, address: "" }),
    ]);
  if (hasSigners) bench.try(setSigners());
  return bench;
}

function restore(bench: RulesBench, actor: Identity, noun: string, thing: string, wanted: unknown) {
  const name = `r${bench.entries.length}`;
  const things = [{ noun, id: thing, version: bench.world.get(byName(noun), thing)?.version ?? 0, wanted }];
  bench.try({ type: "BeginRestore", id: name, source: { commit: null, index: 1, at: 1 }, things: 1, parts: 1 }, actor);
  const staged = bench.try({ type: "StageRestorePart", id: `${name}/1`, things }, actor);
  return "rejected" in staged ? staged : bench.try({ type: "ApplyRestore", id: name }, actor);
}

describe("with signers only an admin may", () => {
  it.each<Command>([
    setSigners(eve),
    { type: "RemoveSigners", id: "current" },
    exempt,
    { type: "ForgetSubject", id },
    { type: "StartRotation", id: "current", previous: ca("1"), previousKeyId: "c".repeat(16), next: ca("2"), overlapMs: 60_000 },
    label("n1"),
    { type: "SetTrustRule", id: "shop", rule: sampleRule },
    { type: "SetFenceLevels", id: "a1", levels: [redfish] },
  ])("$type", (command) => {
    const bench = cluster();
    bench.try(sign(), oncall);
    expect(bench.try(command, oncall)).toMatchObject({
      reason: "forbidden",
      message: expect.stringMatching(/^only an admin may/),
      hint: "ask ops",
    });
    expect(bench.outcome(command, login)).toBe("forbidden");
    expect(bench.outcome(command)).toEqual([expect.any(String)]);
  });

  it.each<[DomainEvent["type"], string, object, boolean]>([
    ["ClusterConfigured", "home", {}, true],
    ["InstanceAdopted", "n2", {}, true],
    ["RotationOverlapEnded", "current", {}, true],
    ["RotationAborted", "current", {}, true],
    ["ChassisSet", "rack", {}, true],
    ["PowerBootChosen", "n1", { boot: { from: "pxe" } }, true],
    ["PowerBootChosen", "n1", { boot: { from: "eject" } }, false],
    ["PowerBootChosen", "a1", { boot: { from: "pxe" } }, false],
    ["MachineRequestMade", "n7", {}, true],
    ["MachineRequestMade", "a1", {}, false],
    ["OperatorAdded", "ops", {}, true],
    ["OperatorAdded", "new", {}, false],
  ])("cause %s of %s, by whatever command: %o %s", (type, thing, fields, isGuarded) => {
    const events = [{ type, v: 1, id: thing, ...fields }];
    const isRefused = (actor: Identity, { world } = cluster()) =>
      "rejected" in
      guardAdminActs({ world, command: events[0]!, context: { actor, at: 0, bits: "" }, decision: { events }, registry });
    expect(isRefused(oncall)).toBe(isGuarded);
    expect([isRefused(operator), isRefused(memberOf("n1")), isRefused(oncall, cluster(false))]).toEqual([false, false, false]);
  });

  it("restore a member's open label, and nobody restores other signers or an exemption", () => {
    const bench = cluster();
    const wanted = registry.noun("agent")?.backup?.wanted(bench.world.get(agents, "n1")?.row) as object;
    const opened = { ...wanted, profile: { ...defaultProfile, labels: label("n1").labels } };
    expect(restore(bench, oncall, "agent", "n1", opened)).toMatchObject({
      message: expect.stringContaining("as this restore would"),
    });
    expect(findOpenings(bench.world)).toEqual([]);
    expect(restore(bench, operator, "agent", "n1", opened)).toHaveProperty("events");
    expect(findOpenings(bench.world)).toEqual(["n1 has the label allow-member-access=yes"]);
    expect(restore(bench, operator, "signers", "current", setSigners(eve).policy)).toMatchObject({ reason: "conflict" });
    expect(restore(bench, oncall, "signature", id, { subject, signatures: [], exemptedBy: "ops" })).toMatchObject({
      reason: "conflict",
    });
    restore(bench, oncall, "signature", id, { subject, signatures: [eve.endorse(subject)] });
    expect(signatureFault(trustInWorld(bench.world), subject, 0)).toMatch(/no valid signature/);
  });

  it("enter an instance that reaches a member's machine", () => {
    const plain = { kind: "process", mounts: [], volumes: [] };
    const may = (name: string, node: string, template?: typeof plain & { user?: string }, { world } = cluster()) =>
      memberAccessRefusal(world, name, node, template) === null;
    const asRoot = { ...plain, user: "root" };
    expect([may("oncall", "n1", asRoot), may("oncall", "n1"), may("not-applied-yet", "n1", asRoot)]).toEqual([
      false,
      false,
      false,
    ]);
    expect([may("ops", "n1", asRoot), may("oncall", "a1", asRoot), may("oncall", "n1", plain)]).toEqual([true, true, true]);
    expect(may("oncall", "n1", asRoot, cluster(false))).toBe(true);
  });
});

describe("an operator", () => {
  it("still adds people, labels nodes and brings signatures, which count only by their key", () => {
    const bench = cluster();
    for (const command of [{ type: "AddOperator", id: "new", role: "operator" }, label("a1"), label("n1", "ssd"), sign()])
      expect(bench.outcome(command, oncall)).toEqual([expect.any(String)]);
    expect(signatureFault(trustInWorld(bench.world), subject, 0)).toBeNull();
    expect([sign(), sign(eve), { ...sign(), id: "0".repeat(64) }].map((one) => bench.outcome(one, oncall))).toEqual([
      [],
      "invalid",
      "invalid",
    ]);
    bench.try(setSigners(eve));
    expect(signatureFault(trustInWorld(bench.world), subject, 0)).toMatch(/not among the signers/);
  });

  it("cannot become an admin, nor remove one", () => {
    const bench = cluster();
    const record = { type: "RecordCertificate", id: "oncall", role: "operator", issue: 0, until: 2e12 };
    const tries = [setAdmin("oncall", true), setAdmin("ops", false), { type: "RevokeOperator", id: "ops" }, record];
    expect(tries.map((one) => bench.outcome(one, oncall))).toEqual(["forbidden", "forbidden", "forbidden", "conflict"]);
    expect(bench.outcome({ ...record, id: "ghost" }, oncall)).toBe("forbidden");
    expect([login.name, "dev@shop"].map((name) => isAdmin(bench.world, name))).toEqual([false, false]);
    expect(cluster(false).outcome(exempt, oncall)).toBe("conflict");
  });

  it("becomes one by setting the first signers or by promotion, for as long as that access file lasts", () => {
    const bench = cluster(false);
    expect([bench.outcome(setSigners(), login), bench.outcome(setSigners(ada, 2), oncall)]).toEqual(["forbidden", "invalid"]);
    expect(bench.outcome(setSigners(), oncall)).toEqual(["SignersSet", "OperatorPromoted"]);
    bench.try({ type: "RecordCertificate", id: "oncall", role: "operator", issue: 1, until: 2e12 }, memberOf("n1"));
    expect([bench.outcome(setAdmin("oncall", false), oncall), adminNames(bench.world)]).toEqual(["conflict", ["oncall", "ops"]]);
    bench.try({ type: "RevokeOperator", id: "oncall" });
    bench.try({ type: "AddOperator", id: "oncall", role: "operator" });
    expect(adminNames(bench.world)).toEqual(["ops"]);
    bench.try(setAdmin("oncall", true));
    bench.try(setAdmin("ops", false), oncall);
    expect(adminNames(bench.world)).toEqual(["oncall"]);
  });
});

it("keeps the signers through a recovery and in a new cluster from a backup, where the holder of the secret is the admin", () => {
  const bench = cluster();
  bench.try(setAdmin("oncall", true));
  const upTo = bench.world.get(operators, "oncall")?.index ?? 0;
  bench.world.apply([
    { type: ClusterRecovered.type, v: 1, id: "home", clusterId: "cd".repeat(16), from: clusterId, upTo, member: 2, node: "n1" },
  ]);
  bench.try({ type: "AddOperator", id: "oncall", role: "operator" });
  expect([bench.outcome(exempt, oncall), bench.outcome(exempt)]).toEqual(["forbidden", ["SubjectExempted"]]);
  const fresh = readyCluster(1);
  restore(fresh, operator, "signers", "current", signerPolicyOf(bench.world));
  expect(signerPolicyOf(fresh.world)).toEqual(setSigners().policy);
});

it("installs no machine before its system is signed", () => {
  const bench = new MachineBench();
  bench.do(setSigners());
  const box = bench.box();
  box.bootImage();
  expect(box.order).toMatchObject({
    order: "wait",
    reason: expect.stringContaining("is not signed"),
    next: expect.stringMatching(/signature add a{12}/),
  });
  bench.do(sign(ada, { namespace: "aether-system", digest: subject.digest }));
  expect(box.order).toMatchObject({ order: "plan" });
  bench.do(setSigners(eve));
  expect([box.order.order, box.takeToken()]).toEqual(["wait", "stale"]);
});

it("installs no NixOS before its flake names a commit, and that is signed", () => {
  const fleetOf = (flake: string) =>
    fleetWith().replace(/system = .*/, `system = { driver = "nixos", flake = "${flake}", attribute = "box" }`);
  const bench = new MachineBench(fleetOf("github:example/fleet"));
  const flake = `github:example/fleet/${"c".repeat(40)}`;
  bench.do(setSigners());
  const box = bench.box();
  box.bootImage();
  expect(box.order).toMatchObject({ order: "wait", reason: expect.stringContaining("a commit in the flake") });
  bench.apply(fleetOf(flake));
  expect(box.order).toMatchObject({ order: "wait", reason: expect.stringContaining("is not signed") });
  const digest = digestOf(`{"attribute":"box","driver":"nixos","flake":"${flake}"}`);
  bench.do(sign(ada, { namespace: "aether-system", digest, version: "2026-01-01T00:00:00Z" }));
  expect(box.order).toMatchObject({ order: "plan" });
});

describe("an offer for a secret of the members", () => {
  const offer = (letter: string, dryRun = false) => ({
    type: "OfferSecret",
    id: "bmc/rack",
    sealed: sealedSample(letter),
    dryRun,
  });
  const unwritten = (outcome: string) => ({ events: [], answer: { outcome } });

  it.each([
    [true, operator],
    [false, oncall],
  ])("is compared for somebody who can reach a member's machine (signers: %s)", (hasSigners, actor) => {
    const bench = cluster(hasSigners);
    expect(bench.try(offer("A"), actor)).toMatchObject({ answer: { outcome: "created" } });
    expect(bench.try(offer("A", true), actor)).toMatchObject(unwritten("unchanged"));
  });

  it("is taken from anybody else, with the same answer for a right and a wrong value", () => {
    const bench = cluster();
    expect(bench.outcome(offer("A"), oncall)).toEqual(["SecretSet", "SecretOffered"]);
    for (const letter of ["A", "B"]) expect(bench.try(offer(letter, true), oncall)).toMatchObject(unwritten("changed"));
    bench.try({ type: "SetSecret", id: "bmc/rack", sealed: sealedSample("H") });
    for (const letter of ["A", "G", "H"]) expect(bench.try(offer(letter), oncall)).toMatchObject(unwritten("kept"));
  });
});
