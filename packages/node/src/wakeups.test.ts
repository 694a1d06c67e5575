/** What wakes the real controllers, and what their sweeps count (docs/internals/controllers.md). */
import { generationId, generations } from "@aether/core/internal/cluster/generation/state";
import { reportedEndpoint } from "@aether/core/internal/delivery/discovery/state";
import type { Condition } from "@aether/core/internal/kernel/condition";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { failed } from "@aether/core/internal/maintenance/operation/kind";
import { OperationBench } from "@aether/core/internal/maintenance/operation/testing/operation-bench";
import { patch } from "@aether/core/internal/maintenance/operation/testing/patch-kind";
import { registry } from "@aether/core/internal/registry";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { vaultSample } from "@aether/core/internal/workloads/secret-store/testing/samples";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { makeLog } from "./base/process/log.ts";
import { fromPure, type NodeController } from "./cluster/runner/controller.ts";
import { Runner } from "./cluster/runner/runner.ts";
import { ManualStore } from "./cluster/runner/testing/manual-store.ts";
import { Worker } from "./cluster/runner/worker.ts";
import { addressController } from "./delivery/dns/address-controller.ts";
import { endpointController } from "./delivery/dns/endpoint-controller.ts";
import { evaluatorControllers } from "./monitoring/alerts/evaluator-controllers.ts";
import { Market, memory } from "./workloads/scheduler/testing/market.ts";
import { versionCheckController } from "./workloads/secrets/version-check.ts";

const log = makeLog(
  () => undefined,
  () => new Date(0),
);

function lead({ store, clock }: Pick<Market, "store" | "clock">, controllers: readonly NodeController[]) {
  const found = new Array<string>();
  const onSweepFoundWork = (_controller: string, work: string) => found.push(work);
  return { found, runner: new Runner(controllers, { node: "n1", store, timers: clock, clock, log, onSweepFoundWork }) };
}

it("ordinary changes sweep no controller", async () => {
  const market = new Market("a1", "a2");
  const { clock, world } = market;
  market.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample } });
  lead(market, [
    addressController,
    endpointController({ askAgents: async () => [], timers: clock, log }),
    versionCheckController({ versionOf: async () => "1", now: () => clock.now() }),
  ]);
  await market.pass();
  const sweep = vi.spyOn(Worker.prototype, "sweep");
  onTestFinished(() => sweep.mockRestore());
  const replication = { everyMs: 60_000, maxPauseMs: 5_000 };
  const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder", replication } as const];
  await market.run("db", {}, { singleton: true, volumes, ports: [{ name: "http", protocol: "tcp" }] });
  await market.run("web", {}, { uses: ["db"], environment: { WORD: "${secrets:apps/db}" } });
  await market.run("huge", {}, memory(64));
  await market.pass(5_000);
  for (const noun of ["service-address", "endpoint", "secret-version"]) expect(world.count(byName(noun)), noun).toBe(1);
  expect(sweep.mock.contexts.map((worker) => (worker as Worker).controller.name)).toEqual([]);
});

it("an endpoint does not depend on the volumes that are plugged into its instance", async () => {
  const market = new Market("a1");
  await market.run("db", {}, { ports: [{ name: "http", protocol: "tcp" }] });
  const placement = market.world.by(placements, "workload", "db")[0]!;
  const disks = [{ volume: "extra", slot: 1, generation: 1, index: 1 }];
  const get = vi.spyOn(market.world, "get").mockReturnValueOnce({ ...placement, row: { ...placement.row, disks } });
  expect(reportedEndpoint(market.world, placement.id)).toBeDefined();
  expect(get.mock.calls.map(([, id]) => id)).not.toContain("extra");
});

it("a change of what an announcement has read repeats the auction at once", async () => {
  const market = new Market("a1");
  await market.run("huge", {}, memory(64));
  for (const thing of ["pool/default", `${generations.name}/${generationId}`]) {
    const asked = market.questions.length;
    market.store.announce([thing]);
    await market.pass();
    expect(market.questions, thing).toHaveLength(asked + 1);
  }
});

it("a target that waits for its node is advanced by any row that its step has read", async () => {
  let isBroken = false;
  const steps = patch.steps.map((step): typeof step => ({
    ...step,
    observe(context) {
      context.world.get(byName("workload"), `on-${context.target.node}`);
      return isBroken ? failed("its workload is broken") : step.observe(context);
    },
  }));
  const kind = { ...patch, steps };
  const bench = new OperationBench(["a", "b"], [kind]);
  bench.answer = (_node, { step }) => (step === "boot" ? null : { outcome: "done" });
  bench.start(kind, { spec: { to: "v2" }, policy: { waves: [], maxUnavailable: 2 } });
  bench.until(() => bench.nodes().every((line) => line.includes(" boot ")));
  const submitted = new Array<unknown>();
  const store = new ManualStore(bench.world, (command) => submitted.push(command));
  const clock = makeManualClock(bench.now);
  lead({ store, clock }, bench.controllers.filter(({ name }) => name === "operations").map(fromPure));
  await clock.advance(10);
  isBroken = true;
  store.announce(["workload/on-b"]);
  await clock.advance(10);
  expect(submitted).toMatchObject([{ type: "AdvanceOperation", nodes: ["b"] }]);
});

describe("a verdict that changes in the delayed check of a sweep", () => {
  const hasWeb = (world: World): boolean => world.get(byName("workload"), "web") !== undefined;

  /** The workload is declared between the sweep and its check. */
  async function countedWith(market: Market, holds: (world: World, now: number) => boolean): Promise<readonly string[]> {
    const finding = { summary: "it holds", next: { when: "now", command: "aether status" } };
    const check: Condition["check"] = (_row, _id, world, now) => (holds(world, now) ? finding : null);
    const conditions = [{ name: "slow", about: "", severity: "warning", forMs: 60_000, check } as const];
    const nouns = registry.nouns.map((noun) => (noun.name === "agent" ? { ...noun, conditions } : noun));
    const subscribe = vi.fn<() => () => void>();
    const ports = {
      registry: { ...registry, nouns },
      timers: market.clock,
      samples: { onRound: subscribe },
      onReports: subscribe,
    };
    const { runner, found } = lead(market, evaluatorControllers(ports));
    await market.pass(10_000);
    runner.audit();
    await market.pass(1_000);
    market.declare("web");
    await market.pass(70_000);
    expect(market.world.get(byName("alert"), "slow:a1")).toBeDefined();
    return found;
  }

  it("is counted if no subscription has told of the change", async () => {
    const market = new Market("a1");
    expect(await countedWith(market, () => hasWeb(market.world))).toEqual(["the verdict of slow:a1"]);
  });

  it("is not counted if one has", async () => {
    expect(await countedWith(new Market("a1"), hasWeb)).toEqual([]);
  });

  it("is not counted if time alone has changed it", async () => {
    expect(await countedWith(new Market("a1"), (_world, now) => now > 8_000)).toEqual([]);
  });
});
