import { beforeEach, describe, expect, it } from "vitest";
import { RemoveService, ScaleService } from "../../delivery/application/commands.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import { CloseEntrance } from "../../delivery/ingress/commands.ts";
import { LockFencing, SetFenceLevels } from "../../fencing/levels/commands.ts";
import type { Command } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { declarationRoutes } from "../apply/fleet-routes.ts";
import { fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { PauseReceiver, RemoveReceiver } from "../../monitoring/receiver/commands.ts";
import { registry } from "../../registry.ts";
import { RevertVm } from "../../storage/backup/sets/machine/commands.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { RemovePool } from "../../workloads/pool/commands.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { RemoveTenant } from "../../workloads/tenant/commands.ts";
import { DeclareWorkload, RemoveWorkload, RestartWorkload, StopWorkload } from "../../workloads/workload/commands.ts";
import { WorkloadPurged } from "../../workloads/workload/events.ts";
import { ApplyBench, blueprintText, workloadText } from "../testing/apply-bench.ts";
import { objectsIn } from "../testing/files.ts";
import { RemoveOwner } from "./commands.ts";
import { keptRunningLabel } from "./kept-running.ts";
import { ownerships } from "./state.ts";
import { guards } from "../../guards.ts";
import { guardRule } from "../../kernel/guard.ts";

const bob: Identity = { name: "bob", role: "operator" };
const ann: Identity = { name: "ann@shop", role: "operator" };
const ben: Identity = { name: "ben@bank", role: "operator" };
const files = {
  "web.toml": workloadText(),
  "blog.toml": blueprintText("blog"),
  "fleet.toml": `[pools.batch]\n[tenants.empty]\n[entrances.a1]\n[fencing.a2]\nlevels = []\n[receivers.ops]\ntype = "command"\nprogram = "page"`,
};

let bench: ApplyBench;
const rowOf = (id: string) => bench.world.get(ownerships, id)?.row;
const outcome = (command: Command, actor = bob): string => {
  const done = bench.try(command, actor);
  return "rejected" in done ? done.message : "accepted";
};
function changes(): Readonly<Record<string, Command>> {
  const [more] = objectsIn({ "blog.toml": blueprintText("blog", "", "second") }, bench.world, operator);
  return {
    "workload/web": DeclareWorkload.of("web", { spec: specOf({ replicas: 9 }) }),
    "application/blog": { type: "DeployApplication", id: "blog", ...(more?.spec as object), replace: true },
    "pool/batch": RemovePool.of("batch", {}),
    "tenant/empty": RemoveTenant.of("empty", {}),
    "entrance/a1": CloseEntrance.of("a1", {}),
    "fencing/a2": SetFenceLevels.of("a2", { levels: null }),
    "receiver/ops": RemoveReceiver.of("ops", {}),
  };
}

describe("an object with an owner", () => {
  beforeEach(() => {
    bench = new ApplyBench();
    bench.applyFiles(files, { owner: "ci" });
  });

  it("is changed by no other command, whoever sends it", () => {
    for (const [id, command] of Object.entries(changes()))
      expect(outcome(command, operator)).toBe(`${id.replace("/", " ")} belongs to the owner ci`);
    expect(outcome(RemoveWorkload.of("web", {}))).toContain("belongs to");
    expect(outcome(RemoveService.of("blog", {}))).toContain("belongs to");
    expect(outcome({ ...changes()["application/blog"]!, dryRun: true })).toContain("belongs to");
    const request = { payload: { objects: fleetIn("[pools.batch]\npreemption = true"), prune: false } };
    expect(declarationRoutes.routes.plan.read?.(bench.world, request as never)).toMatchObject({
      faults: [{ path: ["pools", "batch"] }],
    });
    expect(bench.plan({ "web.toml": workloadText("cpu = 2") })).toEqual(["conflict: workload web belongs to the owner ci"]);
    expect([bench.plan(files), bench.entries]).toEqual([[], 1]);
  });

  it("is stopped only by Kubernetes' person while its object there says that it runs, or after its owner was removed", () => {
    const labelled = workloadText(`[labels]\n"${keptRunningLabel}" = "k8s"`);
    bench.applyFiles({ "vm.toml": labelled, "other.toml": labelled }, { owner: "kubernetes/0123456789/k8s" });
    expect(outcome(StopWorkload.of("vm", {}))).toContain("says desiredState: Running");
    expect(outcome(StopWorkload.of("vm", {}), { name: "k8s", role: "operator" })).toBe("accepted");
    expect(outcome(StopWorkload.of("vm", {}))).toBe("accepted");
    expect(outcome(RemoveOwner.of("workload/other", {}))).toBe("accepted");
    expect(outcome(StopWorkload.of("other", {}))).toBe("accepted");
  });

  it("can still be operated, and changed by the cluster itself", () => {
    const operations = [
      RestartWorkload.of("web", {}),
      StopWorkload.of("web", {}),
      ScaleService.of("blog", { total: 3, cause: "load" }),
      PauseReceiver.of("ops", {}),
      LockFencing.of("a2", { because: "firmware" }),
    ];
    for (const command of operations) expect(outcome(command), command.type).toBe("accepted");
    expect(bench.plan(files, { owner: "ci" })).toEqual([]);
    expect(outcome(CloseEntrance.of("a1", {}), memberOf("n1"))).toBe("accepted");
  });

  it("can always be rolled back, which is drift", () => {
    expect(outcome(RollBackDeployment.of("blog.1", { reason: "errors" }))).toBe("accepted");
    expect(rowOf("application/blog")?.drift).toMatchObject({ by: "bob", command: "RollBackDeployment" });
  });

  it("has drift when its machine is reverted, whose definition a member's command replaces later", () => {
    const rule = RevertVm.decidedBy(() => ({ events: [] }));
    const decide = guardRule(guards, () => registry, rule);
    const revert = (keepDefinition: boolean) =>
      decide(bench.world, RevertVm.of("web.0.one", { keepDefinition }), { actor: bob, at: 1, bits: "" });
    expect([revert(false), revert(true)]).toMatchObject([
      { events: [{ type: "DriftRecorded", id: "workload/web" }] },
      { events: [] },
    ]);
  });

  it("records each change with its author where that is chosen, until the owner applies again", () => {
    bench.applyFiles(files, { owner: "ci", onDrift: "record" });
    for (const [id, command] of Object.entries(changes())) {
      expect(outcome(command)).toBe("accepted");
      expect(rowOf(id)?.drift, id).toEqual({ by: "bob", at: bench.now, index: bench.world.index, command: command.type });
    }
    bench.applyFiles({ "web.toml": workloadText("cpu = 2") }, { as: operator });
    expect(rowOf("workload/web")?.drift).toMatchObject({ by: "ops", command: "ApplyObjects" });
    const again = { "web.toml": files["web.toml"] };
    expect(bench.planned(again, { owner: "ci" }).plan.notes).toEqual(["this overwrites what ops has changed of workload web"]);
    bench.applyFiles(again, { owner: "ci" });
    expect(rowOf("workload/web")).toEqual({ owner: "ci", tenant: null, onDrift: "record", drift: null });
  });

  it("goes to another owner only on purpose, and is then not pruned by the first", () => {
    const web = { "web.toml": files["web.toml"] };
    expect(bench.plan(web, { owner: "night" })).toEqual(["conflict: workload web belongs to the owner ci"]);
    expect(bench.planned(web, { owner: "night", takeOver: true }).plan.warnings).toEqual([
      "this takes over workload web from ci",
    ]);
    bench.applyFiles(web, { owner: "night", takeOver: true });
    expect(
      bench.plan({ "blog.toml": files["blog.toml"], "fleet.toml": files["fleet.toml"] }, { owner: "ci", prune: true }),
    ).toEqual([]);
  });

  it("is free again without its owner, and unchanged", () => {
    expect(bench.must(RemoveOwner.of("workload/web", {}), bob).events).toMatchObject([{ type: "OwnerRemoved" }]);
    expect(bench.plan(files, { owner: "ci" })).toEqual(["own workload web"]);
    expect(outcome(RemoveWorkload.of("web", {}))).toBe("accepted");
  });
});

describe("tenants", () => {
  beforeEach(() => {
    bench = new ApplyBench();
    bench.applyFiles({ "t.toml": '[tenants.shop]\nkinds = ["process"]\n[tenants.bank]\nkinds = ["process"]' });
    bench.applyFiles({ "web.toml": workloadText() }, { as: ann, owner: "ci", onDrift: "record" });
  });

  it("share no owner with each other or with the cluster", () => {
    expect(rowOf("workload/web")).toMatchObject({ owner: "ci@shop", tenant: "shop" });
    for (const as of [ben, operator]) expect(bench.plan({}, { as, owner: "ci", prune: true })).toEqual([]);
    expect(outcome(RemoveOwner.of("workload/web", {}), ben)).toBe("workload web has no owner");
  });

  it("hold no name by an owner once the workload is purged", () => {
    bench.must(RemoveWorkload.of("web", { purge: true }), ann);
    bench.apply([WorkloadPurged.of("web", {})]);
    expect(outcome(DeclareWorkload.of("web", { spec: specOf() }), ben)).toBe("accepted");
    expect([rowOf("workload/web"), bench.plan({}, { as: ann, owner: "ci", prune: true })]).toEqual([undefined, []]);
  });
});
