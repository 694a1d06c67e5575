/**
 * The leader's controller that samples each service that scales once a second, and sets its total (docs/internals/delivery.md). The
 * total is the number of instances that the service should have.
 */
import { ScaleService } from "@aether/core/internal/delivery/application/commands";
import { services, type Service } from "@aether/core/internal/delivery/application/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { Autoscaler } from "@aether/core/internal/delivery/scaling/autoscaler";
import { minuteOf } from "@aether/core/internal/delivery/scaling/history";
import { costMax } from "@aether/core/internal/delivery/scaling/onnx/model";
import { buildLiveReport, type Observed } from "@aether/core/internal/delivery/scaling/report";
import type { ScalingLive } from "@aether/core/internal/delivery/scaling/routes";
import { causeOf } from "@aether/core/internal/delivery/scaling/scaler";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { historyKey, type HistoryStore } from "./history-store.ts";
import { LoadMeter, readLoad, buildSubject, type Ask, type Readings, type Subject } from "./load-meter.ts";
import { Models, type ReadModel } from "./models.ts";

/** What the leader remembers of one service between two passes. */
interface Watch {
  readonly meter: LoadMeter;
  readonly autoscaler: Autoscaler;
  last?: Observed;
}

export interface ScalingPorts {
  readonly ask: Ask;
  readonly histories: Pick<HistoryStore, "open">;
  readonly readModel: ReadModel;
}

export interface ScalingController extends NodeController {
  /** Null unless this member leads, and has sampled the service. */
  live(service: Service): ScalingLive | null;
}

/** What all forecasts together may cost in one pass: some tens of milliseconds at most. */
const forecastBudget = 10 * costMax;

export const scalingServices = (world: World): readonly Service[] => world.by(services, "scaling", "");

export function scalingController(ports: ScalingPorts): ScalingController {
  let current: ReadonlyMap<string, Watch> | undefined;
  return {
    name: "scaling",
    gapMs: 1_000,
    live(service) {
      const watch = current?.get(historyKey(service));
      return watch?.last === undefined ? null : buildLiveReport(watch.autoscaler, watch.last);
    },
    start({ world, wake }) {
      const watches = new Map<string, Watch>();
      const models = new Models(ports.readModel);
      current = watches;
      return {
        async reconcile(_wakeup, now) {
          const all = scalingServices(world);
          await follow(watches, all, ports);
          models.keepOnly(all.flatMap(({ row }) => row.settings.scaling ?? []));
          if (all.length === 0) return [];
          // Asks for the next pass at once, which `gapMs` delays to a second after this one.
          wake();
          const subjects = all.map((service) => buildSubject(world, service));
          const readings = await readLoad(world, ports.ask, subjects);
          const commands = subjects.flatMap((subject, at) => {
            // The row may have changed while the agents were asked.
            const service = world.get(services, subject.name);
            const read = readings[at];
            const watch = service && watches.get(historyKey(service));
            return service && watch && read ? decide({ world, models, now }, service, watch, subject, read) : [];
          });
          // Forecasts work on the last minute that is complete.
          forecast(watches, minuteOf(now) - 1);
          return commands;
        },
        stop: () => watches.clear(),
      };
    },
  };
}

/** Gives each service a watch with its stored history, and drops the watches of services that no longer scale. */
async function follow(watches: Map<string, Watch>, all: readonly Service[], { histories }: ScalingPorts): Promise<void> {
  const keys = new Set(all.map(historyKey));
  for (const key of watches.keys()) if (!keys.has(key)) watches.delete(key);
  for (const key of keys)
    if (!watches.has(key)) watches.set(key, { meter: new LoadMeter(), autoscaler: new Autoscaler(await histories.open(key)) });
}

function decide(
  { world, models, now }: { readonly world: World; readonly models: Models; readonly now: number },
  { id, row }: Service,
  watch: Watch,
  subject: Subject,
  readings: Readings,
): readonly Command[] {
  const policy = row.settings.scaling;
  const { total, floor, scaled } = row;
  const sample = policy && watch.meter.advance(subject, readings, now, policy.latencyMs);
  if (policy === undefined || sample === undefined || row.removing || row.isStopped === true) return [];
  const { model, fault = null } = models.of(policy, now);
  const isModelLoading = policy.forecast && model === undefined && fault === null;
  watch.autoscaler.use(model, isModelLoading);
  const isDeploying = world.countBy(deployments, "open", id) > 0;
  const decision = watch.autoscaler.decide(sample, { policy, total, floor, isDeploying, changedAt: scaled?.at ?? 0 });
  watch.last = { policy, sample, decision, fault };
  return decision.total === total ? [] : [ScaleService.of(id, { total: decision.total, cause: causeOf(decision) })];
}

/**
 * Runs the forecasts round-robin within the budget, so that a costly model delays the others by one run at most. A service that has run
 * moves to the end of `watches`, so the next pass continues with the others.
 */
function forecast(watches: Map<string, Watch>, minute: number): void {
  const waiting = [...watches];
  for (let at = 0, spent = 0; spent < forecastBudget; at++) {
    const entry = waiting[at];
    if (entry === undefined) return;
    const [key, watch] = entry;
    const cost = watch.autoscaler.forecast?.work(minute) ?? 0;
    if (cost === 0) continue;
    spent += cost;
    waiting.push(entry);
    watches.delete(key);
    watches.set(key, watch);
  }
}
