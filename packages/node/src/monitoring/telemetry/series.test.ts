import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { samples as serviceEvents } from "@aether/core/internal/delivery/application/testing/samples";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { telemetryRoutes } from "@aether/core/internal/monitoring/telemetry/routes";
import { registry } from "@aether/core/internal/registry";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { samples as placementEvents } from "@aether/core/internal/workloads/placement/testing/samples";
import { WorkloadDeclared } from "@aether/core/internal/workloads/workload/events";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { samples as workloadEvents } from "@aether/core/internal/workloads/workload/testing/samples";
import { expect, it, onTestFinished } from "vitest";
import type { Reply } from "../../cluster/agent-sessions/questions.ts";
import { telemetryHandlers, TelemetryService } from "./service.ts";

const t0 = Date.UTC(2026, 0, 1);
const world = makePlainWorld(registry);
world.apply([workloadEvents[0]!, placementEvents[0]!, serviceEvents[0]!]);
world.apply([WorkloadDeclared.of("other", { spec: world.get(workloads, "web")!.row.spec })]);
const { id, row } = [...world.all(placements)][0]!;

/** A member that has just started, with what agents and another member answer it. */
function member(replies: readonly Reply[], other: unknown = null) {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-series-"));
  const service = new TelemetryService({
    dataDir,
    store: { world },
    names: () => [],
    newest: () => Promise.resolve([]),
    ask: () => Promise.resolve(replies),
    http: { ask: () => Promise.resolve({ ok: true, status: 200, body: other }), close: () => undefined },
    others: () => ["y"],
    clock: () => t0 + 20_000,
    log: { warn: (event) => expect.fail(event) },
  });
  onTestFinished(() => service.stop().then(() => rmSync(dataDir, { recursive: true })));
  return (key: "instances" | "traffic", name: string, query: object = {}, caller = "admin") =>
    telemetryHandlers
      .find(({ route }) => route === telemetryRoutes.routes[key])!
      .serve(service, {
        params: { name },
        query: { placements: id, lastMs: 20_000, ...query },
        caller: { name: caller },
      } as never);
}

const measured = [
  [1, 2],
  [3, 4],
];

it("an instance's series is what its own node answers, and a gap if that is too old or answers nonsense", async () => {
  const unknown = { cpuMillis: [null, null], memoryBytes: [null, null] };
  const liar = { name: "elsewhere", body: { [id]: measured } };
  expect(await member([{ name: row.node, body: { [id]: measured } }])("instances", "web")).toMatchObject({
    times: [t0 + 10_000, t0 + 20_000],
    instances: [{ placement: id, cpuMillis: [1, 2], memoryBytes: [3, 4] }],
  });
  for (const own of [{ fault: "unknown topic" }, { body: { [id]: [["much"], []] } }])
    expect(await member([liar, { name: row.node, ...own }])("instances", "web")).toMatchObject({ instances: [unknown] });
});

it("a tenant's people get no series of others, also not by the name of another workload", async () => {
  const ask = member([{ name: row.node, body: { [id]: measured } }]);
  expect(await ask("instances", "web", {}, "eve@rival")).toMatchObject({ reason: "not_found" });
  expect(await ask("traffic", "web", {}, "eve@rival")).toMatchObject({ reason: "not_found" });
  expect(await ask("instances", "other")).toMatchObject({ instances: [] });
  expect(await ask("instances", "web", { placements: "a,b,c,d,e,f,g,h,i,j,k" })).toMatchObject({ reason: "invalid" });
});

it("a member that has restarted has a service's traffic from another", async () => {
  const column = [5, 6];
  const ask = member([], {
    stepMs: 10_000,
    times: [t0, t0 + 10_000],
    requests: column,
    errors: column,
    p50Ms: column,
    p95Ms: column,
  });
  expect(await ask("traffic", "web")).toMatchObject({ requests: [6, null], p95Ms: [6, null] });
  expect(await ask("traffic", "web", { own: "true" })).toMatchObject({ requests: [null, null] });
});
