import { describe, expect, it } from "vitest";
import { Guards } from "../../fencing/fence/guards.ts";
import type { Command } from "../../kernel/command.ts";
import { operationStopped } from "../../maintenance/operation/conditions.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { OperationBench, operationId as id } from "../../maintenance/operation/testing/operation-bench.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { registry } from "../../registry.ts";
import { whyNoTurn } from "../../scheduling/mobility/migratable.ts";
import type { Bond, DrbdDevice, DrbdPeer } from "../facts/events.ts";
import { NodeFactsReported } from "../facts/events.ts";
import { adopted } from "../profile/testing/profiles.ts";
import type { FlipRequest } from "./commands.ts";
import { planFlip } from "./plan.ts";

const request: FlipRequest = { bond: "bond0", to: "balance-rr" };
const ports = (isUp: boolean) => [
  { name: "eth1", up: true },
  { name: "eth2", up: isUp },
];
const bond: Bond = {
  name: "bond0",
  mode: "active-backup",
  up: true,
  mtu: 1_500,
  primary: "eth1",
  active: "eth1",
  ports: ports(true),
  lacp: null,
};

function device(change: Partial<DrbdPeer>): DrbdDevice {
  const states = { connection: "Connected", role: "Secondary", replication: "Established", disk: "UpToDate" };
  const peer = { name: "peer", ...states, client: false, protocol: "C", outOfSync: false, splitBrain: false, ...change };
  return {
    resource: "r0",
    volume: 0,
    minor: 0,
    role: "Primary",
    suspended: false,
    disk: "UpToDate",
    client: false,
    peers: [peer],
  };
}

class Site extends OperationBench {
  /** "NODE STEP" of each order, in turn. */
  readonly orders = new Set<string>();
  /** By "NODE STEP". Any other step is done at once. */
  readonly outcomes: Record<string, "working" | "failed"> = {};

  constructor() {
    super(["a", "b"]);
    this.must({ type: "AddOperator", id: "ann", role: "operator" });
    for (const node of ["a", "b"]) this.facts(node);
    this.answer = (node, { step }) => {
      this.orders.add(`${node} ${step}`);
      const facts = { addresses: [`10.0.0.${node === "a" ? 1 : 2}/24`] };
      return { outcome: this.outcomes[`${node} ${step}`] ?? "done", why: "as the test says", facts };
    };
  }

  facts(node: string, ofBond: Partial<Bond> = {}, ofPeer: Partial<DrbdPeer> = {}): void {
    this.report(node, { hasFacts: true });
    const facts = { bonds: [{ ...bond, ...ofBond }], drbd: [device(ofPeer)], tools: [] };
    this.apply([NodeFactsReported.of(node, { stamp: this.stamp(node), contact: this.agent(node).contactIndex, facts })]);
  }

  /** The digest, or why there is no plan. */
  plan(): string {
    const plan = planFlip(this.world, request, this.now);
    return "rejected" in plan ? plan.message : plan.digest;
  }

  request(): this {
    this.must({ type: "FlipBond", id, ...request, digest: this.plan() });
    return this;
  }

  approve(name = "ann"): this {
    this.must({ type: "ApproveOperation", id, digest: this.show().digest }, { name, role: "operator" });
    return this;
  }

  run(): string {
    for (let round = 0; round < 25; round++) this.round();
    return this.show().state;
  }
}

describe("the plan of a flip", () => {
  it.each<[string, Partial<Bond>, Partial<DrbdPeer>, RegExp]>([
    ["a pulled cable", { ports: ports(false) }, {}, /bond0 of b has no link at eth2/],
    ["ends in different modes", { mode: "balance-xor" }, {}, /balance-xor/],
    ["a copy that catches up", {}, { replication: "SyncSource" }, /on b, DRBD resource r0 is not up to date: it is SyncSource/],
    ["a resource that somebody has disconnected", {}, { connection: "StandAlone" }, /it is StandAlone/],
  ])("is refused for %s", (_, ofBond, ofPeer, why) => {
    const site = new Site();
    site.facts("b", ofBond, ofPeer);
    expect(site.plan()).toMatch(why);
  });

  it("is refused while an end is silent", () => {
    const site = new Site();
    site.contact("b", "suspected");
    expect(site.plan()).toBe("the bonds of b are unknown: its agent is suspected");
  });
});

describe("a flip", () => {
  it("gives no order before a second person has approved, and then takes both ends through each step together", () => {
    const site = new Site().request();
    expect([site.approve("ops").run(), site.orders.size]).toEqual(["unapproved", 0]);
    expect(site.approve().run()).toBe("completed");
    const steps = [...site.orders].map((order) => order.slice(2));
    expect(steps.slice(0, 6)).toEqual(["stage", "stage", "arm", "arm", "flip", "flip"]);
    expect([...site.orders]).toEqual(expect.arrayContaining(["a confirm", "b persist"]));
    expect(whyProtected(site.world, "a")).toBeNull();
  });

  it("that is requested without a digest has no approval yet, so the requester and one person are not enough", () => {
    const site = new Site();
    site.must({ type: "AddOperator", id: "k8s", role: "operator" });
    site.must({ type: "FlipBond", id, ...request }, { name: "k8s", role: "operator" });
    expect([site.approve("ops").run(), site.orders.size]).toEqual(["unapproved", 0]);
    expect(site.approve().run()).toBe("completed");
  });

  it("arms nothing if replication has degraded since the plan", () => {
    const site = new Site().request().approve();
    site.facts("a", {}, { outOfSync: true });
    expect([site.run(), ...site.orders]).toEqual(["failed", "a stage", "b stage"]);
  });

  it("waits while an audit sink with a gate lags", () => {
    const site = new Site();
    const spec = { target: { type: "file", folder: "/audit" }, maxLagMs: 5_000, gate: true };
    site.must({ type: "SetAuditSink", id: "vault", spec });
    site.round(5_000);
    site.request().approve().run();
    expect([site.show().blocker?.why, site.orders.size]).toEqual(["the audit sink vault lags", 0]);
    site.must({ type: "RemoveAuditSink", id: "vault" });
    expect(site.run()).toBe("completed");
  });

  it("is not confirmed while one end has not verified, protects both meanwhile, and takes both back when that end fails", () => {
    const site = new Site().request().approve();
    site.outcomes["b flip"] = "working";
    site.run();
    const why = `operation ${id} changes the network of a`;
    expect([new Guards(site.world).holdOf("a", "silence")?.evidence, whyNoTurn(site.world, "a", "begun")]).toEqual([why, why]);
    site.outcomes["b flip"] = "failed";
    expect(site.run()).toBe("rolled-back");
    expect([...site.orders].slice(6).toSorted()).toEqual(["a revert", "b revert"]);
    expect(whyProtected(site.world, "a")).toBeNull();
  });

  it("tells the participant no outcome while the coordinator may still have confirmed", () => {
    const site = new Site().request().approve();
    Object.assign(site.outcomes, { "a confirm": "failed", "a revert": "working" });
    site.run();
    expect([...site.orders].filter((order) => /revert|persist/.test(order))).toEqual(["a revert"]);
    delete site.outcomes["a revert"];
    expect([site.run(), site.orders.has("b revert")]).toEqual(["rolled-back", true]);
  });

  it("takes the participant back when a coordinator that may have confirmed is removed", () => {
    const site = new Site().request().approve();
    site.outcomes["a confirm"] = "working";
    expect([site.run(), site.orders.has("b revert")]).toEqual(["running", false]);
    site.must({ type: "RevokeAgent", id: "a" });
    expect([site.run(), site.orders.has("b revert")]).toEqual(["needs-operator", true]);
  });
});

it("a profile sets a flip's limits, which a request only tightens, and never holds fences back for hours", () => {
  const planUnder = (time: string, asked: Partial<FlipRequest> = {}) => {
    const site = new Site();
    site.apply([adopted(`[thresholds]\nflip_max_loss_percent = 0\nflip_confirm_within = "${time}"`)]);
    return planFlip(site.world, { ...request, ...asked }, site.now);
  };
  expect(planUnder("2m", { confirmWithinMs: 600_000 })).toMatchObject({ confirmWithinMs: 120_000, maxLossPercent: 0 });
  expect(planUnder("2m", { confirmWithinMs: 30_000 })).toMatchObject({ confirmWithinMs: 30_000 });
  expect(planUnder("24h")).toMatchObject({ confirmWithinMs: 900_000 });
  expect(planUnder("5s")).toMatchObject({ rejected: true, hint: expect.stringContaining("lower --link-timeout") });
});

it("a profile that forbids flips refuses a request, and the approval of one that was requested before", () => {
  // The bench's own nouns of operations have no gates.
  const outcome = ({ world, now }: Site, command: Command) =>
    registry.command(command.type)!.decide(world, command, { actor: { name: "ann", role: "operator" }, at: now, bits: "" });
  const before = new Site().request();
  const after = new Site();
  const approval = { type: "ApproveOperation", id, digest: before.show(id).digest };
  expect(outcome(before, approval)).toMatchObject({ events: [{ type: "OperationApproved" }] });
  for (const site of [before, after]) site.apply([adopted('operations.bond_flip = "disabled"')]);
  const refusal = { gate: "disabled", message: "gate disabled: the site's profile boxes forbids a bond's flip" };
  expect(outcome(before, approval)).toMatchObject(refusal);
  expect(outcome(after, { type: "FlipBond", id, ...request, digest: after.plan() })).toMatchObject(refusal);
});

it.each([
  ["rolled-back", { "b flip": "failed" }],
  ["needs-operator", { "b flip": "failed", "b revert": "failed" }],
])("the first remedies for a flip that has ended as %s end its alert, and another flip can start", (state, outcomes) => {
  const site = new Site().request().approve();
  const finding = () => operationStopped.check(site.world.get(operations, id)!.row, id, site.world, site.now);
  Object.assign(site.outcomes, outcomes);
  expect(site.run()).toBe(state);
  expect(finding()).toMatchObject({ next: { command: `aether operation show ${id}` } });
  expect(site.show().blocker?.command).toBe(`aether operation cancel ${id} --detach`);
  site.must({ type: "CancelOperation", id });
  expect([finding(), site.show().blocker]).toEqual([null, null]);
  site.must({ type: "FlipBond", id: "0000abce", ...request, digest: site.plan() });
});
