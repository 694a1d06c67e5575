/** Sums up the traffic of the stable release and of the candidate since the start of a deployment's stage, for the canary's verdict. */
import { services } from "@aether/core/internal/delivery/application/state";
import type { Deployment } from "@aether/core/internal/delivery/deployment/state";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import type { World } from "@aether/core/internal/kernel/world";
import { serviceOf, workloadName } from "@aether/core/internal/delivery/release/release";
import { withoutNegatives } from "@aether/core/internal/delivery/routing/counters";
import { addTraffic, noTraffic, TrafficMeter, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { readRelays } from "../routing/read-relays.ts";
import { trafficReader } from "../routing/read-traffic.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

/**
 * Reads the traffic counters for each deployment, in the order of `all`. Entrances count the requests of a release with routes. One without
 * routes is only called inside the cluster, where the nodes' relays count them.
 */
export async function readStages(
  world: World,
  ask: (question: Question) => Promise<readonly Reply[]>,
  all: readonly Deployment[],
): Promise<readonly (readonly TrafficReading[])[]> {
  const isRouted = ({ row }: Deployment): boolean => row.release.routes.length > 0;
  const ofEntrances = trafficReader(world, ask)(all.filter(isRouted).map(({ id }) => serviceOf(id))).then(withoutPaths);
  return Promise.all(all.map((one) => (isRouted(one) ? ofEntrances : readRelays(world, ask, serviceOf(one.id)))));
}

/** A stage's first readings go into the log. */
const withoutPaths = (readings: readonly TrafficReading[]): readonly TrafficReading[] =>
  readings.map(({ entrance, sides }) => ({
    entrance,
    sides: sides.map(({ failedPaths: _paths, routes: _routes, ...counts }) => counts),
  }));

/** The workload of each side. `stable` is "", which matches no side, if there is no stable release besides the candidate. */
export function nameSides(world: World, { id, row }: Deployment): { readonly stable: string; readonly candidate: string } {
  const service = serviceOf(id);
  const stable = world.get(services, service)?.row.stable;
  const candidate = workloadName(service, row.release);
  return {
    stable: stable == null || workloadName(service, stable) === candidate ? "" : workloadName(service, stable),
    candidate,
  };
}

export class StageMeter {
  readonly #meter: TrafficMeter;
  readonly #names: { readonly stable: string; readonly candidate: string };
  #sums = { stable: noTraffic, candidate: noTraffic };

  /**
   * The baseline is the proxies' counters at the start of the stage. It is in the log, so a new leader arrives at the same sums, less what a
   * proxy had counted before it was restarted.
   */
  constructor(world: World, deployment: Deployment) {
    this.#names = nameSides(world, deployment);
    this.#meter = new TrafficMeter(serviceOf(deployment.id));
    this.#meter.advance(deployment.row.stage?.baseline ?? []);
  }

  /** Adds what was counted since the last readings, and returns the sums of the stage. */
  advance(readings: readonly TrafficReading[]): { readonly stable: Traffic; readonly candidate: Traffic } {
    const since = this.#meter.advance(readings);
    const sum = (side: "stable" | "candidate"): Traffic => {
      const added = since.get(this.#names[side]) ?? noTraffic;
      // A counter that has fallen is a faulty reading. It is skipped, because a negative sum would stop the evaluation.
      const isPlausible = [added.requests, added.errors, ...added.latency].every((count) => count >= 0);
      // `waiting` is a gauge, so its newest value is used instead of the sum.
      const { unanswered, waiting: _summed, ...counts } = addTraffic(this.#sums[side], isPlausible ? added : noTraffic);
      // HAProxy's `unanswered` is the difference of two counts that are read one after the other, so it can fall a little.
      // Until a proxy has reported them, both fields stay absent.
      const hanging = unanswered !== undefined && {
        unanswered: Math.max(0, unanswered),
        waiting: Math.max(0, added.waiting ?? 0),
      };
      return withoutNegatives({ ...counts, inFlight: 0, queued: 0, ...hanging });
    };
    return (this.#sums = { stable: sum("stable"), candidate: sum("candidate") });
  }
}

/** Whether a verdict may rest on these readings. Not if there are live entrances and none answered: the traffic is then unknown, not zero. */
export const isEvidence = (world: World, { row }: Deployment, readings: readonly TrafficReading[]): boolean =>
  readings.length > 0 || row.release.routes.length === 0 || liveEntrances(world).length === 0;
