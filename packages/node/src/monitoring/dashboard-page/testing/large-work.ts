/** What runs on the made-up fleet: on each node a workload of its own, and one instance of the workload `wide`. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { NodeLoad } from "@aether/core/internal/monitoring/telemetry/routes";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { InstanceShown, WorkloadShown, WorkloadSummary } from "@aether/core/internal/workloads/workload/shapes";

const since = Date.now();

const summaryOf = (name: string, count: number): WorkloadSummary => ({
  ...({ name, state: "running", kind: "process", type: "service", tenant: null, labels: {}, node: "box1" } as const),
  ...{ address: "10.0.0.1:20000", ready: count, desired: count, revision: 1, run: 1, outcome: null, nextRunAt: null },
  ...{ since, waiting: null },
});

const instanceOf = (number: number): InstanceShown => ({
  ...{ name: `wide.${number}`, placement: `wide.${number}.5f3a9c1e`, workload: "wide", node: `box${number}`, auction: "7-0" },
  ...({ state: "running", health: "healthy", ready: true, address: "10.0.0.1:20000", addresses: {} } as const),
  ...{ revision: 1, run: 1, restarts: 0, exit: null, message: "", unenforced: [], placedAt: since, since },
});

const serviceOf = (number: number): ServiceShown => ({
  ...({
    name: `service-${number}`,
    application: `app-${Math.ceil(number / 5)}`,
    tenant: null,
    stage: null,
    state: "running",
  } as const),
  ...{ release: 1, version: "1", previous: null, ready: 1, total: 1, floor: 1, scaled: null, trouble: null, deployment: null },
  ...{ routes: [], addresses: [`https://s${number}.example.test/`], sides: [] },
});

/** The answers by their paths, as JSON. */
export function answersOfLargeFleet(size: number): ReadonlyMap<string, string> {
  const numbers = Array.from({ length: size }, (_, at) => at + 1);
  const loads = numbers.map((number): NodeLoad => ({
    ...{ name: `box${number}`, cpu: number % 100, memory: (7 * number) % 100 },
    ...{ instances: 2, workloads: ["wide", `worker-${number}`], otherWorkloads: 0 },
  }));
  const wide: WorkloadShown = {
    ...summaryOf("wide", size),
    ...{ version: 1, spec: toSpec({}, {}), instances: numbers.map(instanceOf), earlier: [], volumes: [] },
  };
  const answers = {
    [apiPaths.telemetry.loads]: { nodes: loads },
    [apiPaths.workloads.list]: {
      workloads: [summaryOf("wide", size), ...numbers.map((number) => summaryOf(`worker-${number}`, 1))],
    },
    [apiPaths.workloads.states]: { states: { running: size + 1 } },
    [apiPaths.workloads.get("wide")]: wide,
    [apiPaths.applications.list]: { services: numbers.slice(0, 300).map(serviceOf) },
  };
  return new Map(Object.entries(answers).map(([path, answer]) => [path, JSON.stringify(answer)]));
}
