/**
 * What each service and instance uses, gathered from the agents when somebody asks for metrics. Instances come and go, and their counters
 * begin anew at each start. So a service's counters add up what its instances have used between two gatherings, and never fall.
 */
import { isCount, isRecord } from "@aether/core/internal/kernel/json";
import type { World } from "@aether/core/internal/kernel/world";
import { serviceLabelsOf, type ServiceLabels } from "@aether/core/internal/monitoring/metrics-targets/labels";
import { isServing, placements, type Placement } from "@aether/core/internal/workloads/placement/state";
import { usageTotalsTopic, type UsageTotals } from "@aether/core/internal/workloads/placement/usage-topic";
import { wantsInstances, workloads } from "@aether/core/internal/workloads/workload/state";
import { isRemoved } from "@aether/core/internal/workloads/workload/transitions";
import { readTurns } from "@aether/store/internal/turns";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

export interface UsageSources {
  readonly store: { readonly world: World; readonly applied: number };
  readonly ask: (question: Question) => Promise<readonly Reply[]>;
}

/** Null: its node has not answered, or cannot measure that. */
export interface InstanceFigures extends UsageTotals {
  readonly name: string;
  readonly node: string;
  readonly isReady: boolean;
  readonly isUnmeasured: boolean;
  readonly restarts: number;
  readonly reserved: { readonly cpuMillis: number; readonly memoryBytes: number };
}

export interface ServiceFigures {
  /** Also that of its routing. */
  readonly id: string;
  readonly labels: ServiceLabels;
  /** It should have instances now. A job ends by itself, and a daemon may fit no node, so neither counts. */
  readonly isWanted: boolean;
  /** Since this member first saw the service. */
  readonly cpuMs: number;
  readonly restarts: number;
  readonly instances: readonly InstanceFigures[];
}

interface Group extends Pick<ServiceFigures, "id" | "labels"> {
  isWanted: boolean;
  readonly placed: Placement[];
}

/** What a placement's counters were at the last gathering. `cpuMs` is null until it has a value to count from. */
interface Reading {
  readonly cpuMs: number | null;
  readonly restarts: number;
  readonly run: number;
}

const withinMs = 2_000;
/** However many scrapers there are, a member asks the agents at most this often. */
const sharedMs = 5_000;
const unmeasured: UsageTotals = { cpuMs: null, memoryBytes: null, diskBytes: null };

export class ServiceUsage {
  readonly #sources: UsageSources;
  #latest: { at: number; readonly figures: Promise<readonly ServiceFigures[]> } | null = null;
  /** By a service's labels, and by placement. Each gathering replaces them, so they hold nothing that is gone. */
  #totals = new Map<string, Pick<ServiceFigures, "cpuMs" | "restarts">>();
  #readings = new Map<string, Reading>();
  /** The log's index at the last gathering. All that a later placement has used is new. */
  #index = Infinity;

  constructor(sources: UsageSources) {
    this.#sources = sources;
  }

  /** Sorted by id. `now` is monotonic. */
  read(now = performance.now()): Promise<readonly ServiceFigures[]> {
    if (this.#latest !== null && now - this.#latest.at < sharedMs) return this.#latest.figures;
    // No second gathering begins while this one runs.
    const latest = { at: Infinity, figures: this.#gather().finally(() => void (latest.at = now)) };
    this.#latest = latest;
    return latest.figures;
  }

  async #gather(): Promise<readonly ServiceFigures[]> {
    const { store, ask } = this.#sources;
    const index = store.applied;
    const groups = await readTurns.run(groupByService(store.world));
    const running = [...groups.values()].flatMap(({ placed }) => placed.filter(isRunning));
    const names = [...new Set(running.map(({ row }) => row.node))];
    const replies = names.length === 0 ? [] : await ask({ names, topic: usageTotalsTopic, withinMs }).catch(() => []);
    const figures = await readTurns.run(this.#count(groups, new Map(replies.map(({ name, body }) => [name, body]))));
    this.#index = index;
    return figures.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  *#count(
    groups: ReadonlyMap<string, Group>,
    answers: ReadonlyMap<string, unknown>,
  ): Generator<void, ServiceFigures[], undefined> {
    const totals = new Map<string, Pick<ServiceFigures, "cpuMs" | "restarts">>();
    const readings = new Map<string, Reading>();
    const services: ServiceFigures[] = [];
    for (const [key, { id, labels, isWanted, placed }] of groups) {
      const total = { cpuMs: 0, restarts: 0, ...this.#totals.get(key) };
      const instances: InstanceFigures[] = [];
      for (const placement of placed) {
        // A node speaks only for the instances that it has.
        const usage = isRunning(placement) ? parseTotals(answers.get(placement.row.node), placement.id) : unmeasured;
        const { reading, cpuMs, restarts } = this.#advance(placement, usage);
        readings.set(placement.id, reading);
        total.cpuMs += cpuMs;
        total.restarts += restarts;
        if (placement.row.ended === null) instances.push(figuresOf(placement, usage));
        yield;
      }
      totals.set(key, total);
      services.push({ id, labels, isWanted, ...total, instances });
    }
    this.#totals = totals;
    this.#readings = readings;
    return services;
  }

  /** What the placement has added since the last gathering. */
  #advance({ id, row }: Placement, { cpuMs }: UsageTotals): { reading: Reading; cpuMs: number; restarts: number } {
    const { restarts = 0, run = 0 } = row.report?.state ?? {};
    const before = this.#readings.get(id) ?? { cpuMs: row.placed.index > this.#index ? 0 : null, restarts: 0, run };
    const hasRestarted = restarts !== before.restarts || run !== before.run;
    const added = { cpuMs: 0, restarts: restarts >= before.restarts ? restarts - before.restarts : restarts };
    if (cpuMs !== null && before.cpuMs !== null) {
      if (cpuMs >= before.cpuMs) added.cpuMs = cpuMs - before.cpuMs;
      // Without a cgroup the sum also falls when a child process ends, which is no new start.
      else if (hasRestarted) added.cpuMs = cpuMs;
    }
    return { reading: { cpuMs: cpuMs ?? before.cpuMs, restarts, run }, ...added };
  }
}

const isRunning = ({ row }: Placement): boolean => row.ended === null && row.report?.state.phase === "running";

/** By the labels, so that no two services give the same series. Yields after each workload, and the world may change then. */
function* groupByService(world: World): Generator<void, ReadonlyMap<string, Group>, undefined> {
  const groups = new Map<string, Group>();
  for (const { id, row } of Array.from(world.all(workloads))) {
    const labels = serviceLabelsOf(world, id, row.spec);
    const key = JSON.stringify(labels);
    const group = groups.get(key) ?? { id: row.spec.service ?? id, labels, isWanted: false, placed: [] };
    const placed = world.by(placements, "workload", id);
    group.placed.push(...placed);
    group.isWanted ||= row.spec.type === "service" && row.spec.replicas > 0 && wantsInstances(row);
    if (!isRemoved(row.wanted) || placed.some((each) => each.row.ended === null)) groups.set(key, group);
    yield;
  }
  return groups;
}

function parseTotals(answer: unknown, placement: string): UsageTotals {
  const found = isRecord(answer) ? answer[placement] : undefined;
  if (!isRecord(found)) return unmeasured;
  const figure = (name: keyof UsageTotals): number | null => (isCount(found[name]) ? found[name] : null);
  return { cpuMs: figure("cpuMs"), memoryBytes: figure("memoryBytes"), diskBytes: figure("diskBytes") };
}

const figuresOf = (placement: Placement, usage: UsageTotals): InstanceFigures => ({
  ...usage,
  name: `${placement.row.workload}.${placement.row.slot}`,
  node: placement.row.node,
  isReady: isServing(placement.row),
  isUnmeasured: isRunning(placement) && usage.memoryBytes === null,
  restarts: placement.row.report?.state.restarts ?? 0,
  reserved: placement.row.reservation,
});
