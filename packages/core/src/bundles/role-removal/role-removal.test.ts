import { expect, it } from "vitest";
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { ApplyFleet } from "../../metal/fleet-file/commands.ts";
import { planFleet } from "../../metal/fleet-file/plan.ts";
import { fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { holderOf } from "../../maintenance/operation/state.ts";
import { planRollout } from "../../maintenance/rollout/plan.ts";
import { roleOf } from "../node-role/state.ts";
import { DepotBench, gnb } from "../node-role/testing/depot-bench.ts";
import { RemoveNodeRole, ReportRoleRemoval } from "./commands.ts";
import { reviewRemoval, roleRemovalController } from "./controller.ts";
import { roleRemoval } from "./role-removal.ts";
import { roleRemovals } from "./state.ts";

class RemovalBench extends DepotBench {
  constructor() {
    super();
    this.controllers.push(roleRemovalController);
    this.push(1, []);
  }

  joinNew(node: string, labels: Record<string, string>): void {
    this.join(node, labels);
    this.report(node, { level: 8 });
  }

  declare(file: string): void {
    const objects = fleetIn(file);
    this.must(ApplyFleet.of("fleet", { objects, prune: false, revision: planFleet(this.world, objects, false).revision }));
  }

  /** What the node's agent is told. */
  orderOf(node: string): unknown {
    this.rounds(3);
    const row = this.world.get(roleRemovals, node)?.row;
    return row && roleRemoval.view?.render(row, 7, this.world);
  }

  reportRemoved(node: string, order = this.world.get(roleRemovals, node)!.row.order): void {
    const state = { state: "removed", why: "", kept: [], order } as const;
    this.must(ReportRoleRemoval.of(node, { stamp: this.stamp(node), state }), { name: node, role: "agent" });
  }

  label(node: string, labels: Record<string, string>, nodeClass = "default"): void {
    this.apply([AgentLabelled.of(node, { profile: { ...defaultProfile, class: nodeClass, labels } })]);
  }
}

it("the command takes the role from the node, and orders its removal until the agent has reported this very order", () => {
  const bench = new RemovalBench();
  bench.joinNew("a", gnb);
  bench.must(RemoveNodeRole.of("a", { role: "gnb" }));
  expect([roleOf(bench.world, "a"), bench.orderOf("a")]).toMatchObject([undefined, { role: "gnb" }]);
  bench.reportRemoved("a", 1);
  expect(bench.orderOf("a")).toBeDefined();
  bench.reportRemoved("a");
  expect(bench.orderOf("a")).toBeUndefined();
});

it("giving the role again ends the order, and merely taking a role away orders nothing", () => {
  const bench = new RemovalBench();
  bench.joinNew("a", gnb);
  bench.must(RemoveNodeRole.of("a", { role: "gnb" }));
  bench.label("a", gnb);
  expect(bench.orderOf("a")).toBeUndefined();
  bench.label("a", { "role-bundle": "" });
  expect(bench.orderOf("a")).toBeUndefined();
});

it("a class removes the role from its nodes, except from those that are given it, and its plan names them", () => {
  const bench = new RemovalBench();
  for (const node of ["a", "b", "c"]) bench.joinNew(node, {});
  bench.label("a", {}, "radio");
  bench.label("b", gnb, "radio");
  const file = '[classes.radio]\nremove_role_bundle = "gnb"';
  expect(planFleet(bench.world, fleetIn(file), false).warnings).toEqual([expect.stringMatching(/remove its bundle.*: a$/)]);
  bench.declare(file);
  expect(["a", "b", "c"].map((node) => bench.orderOf(node) !== undefined)).toEqual([true, false, false]);
  bench.declare("[classes.radio]");
  expect(bench.orderOf("a")).toBeUndefined();
});

it("a class waits for the operation that holds a node, as the command does", () => {
  const bench = new RemovalBench();
  bench.install("a");
  bench.report("a", { level: 8 });
  bench.label("a", {}, "radio");
  bench.deploy('system = { driver = "bundle", role = "gnb" }');
  bench.until(() => holderOf(bench.world, "a") !== undefined);
  bench.declare('[classes.radio]\nremove_role_bundle = "gnb"');
  expect(reviewRemoval(bench.world, "a", bench.now)).toEqual([]);
  bench.settle();
  expect(bench.orderOf("a")).toBeDefined();
});

it("is refused for a member", () => {
  const bench = new RemovalBench();
  bench.joinNew("n9", {});
  expect(bench.try(RemoveNodeRole.of("n9", { role: "gnb" }))).toMatchObject({ message: expect.stringContaining("is a member") });
});

it("a host deployment does not bring the role back", () => {
  const bench = new RemovalBench();
  bench.install("a");
  bench.report("a", { level: 8 });
  bench.must(RemoveNodeRole.of("a", { role: "gnb" }));
  bench.deploy('system = { driver = "bundle", role = "gnb" }');
  bench.settle();
  expect(planRollout(bench.world, "workers", {})).toMatchObject({
    leftOut: [{ node: "a", why: "the role gnb is removed from it" }],
  });
  expect(bench.host("a").tried).toEqual([]);
});
