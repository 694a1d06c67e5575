/** The leader's controller of canary analysis: it reads the proxies' counters for each deployment with traffic. core's rules evaluate them. */
import { stageEnd } from "@aether/core/internal/delivery/application/canary-verdict-rules";
import { awaitsInstances } from "@aether/core/internal/delivery/application/stage-start";
import { JudgeDeployment, NoteCounters } from "@aether/core/internal/delivery/deployment/commands";
import { deployments, type Deployment } from "@aether/core/internal/delivery/deployment/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { sidesMax } from "@aether/core/internal/delivery/routing/bounds";
import type { TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { isEvidence, readStages, StageMeter } from "./stage-meter.ts";
import { StageProbes } from "./stage-probes.ts";

/** The wait between readings while a stage has no baseline yet. */
const retryMs = 500;

interface Watch {
  readonly stage: number;
  readonly meter: StageMeter | null;
  readonly probes: StageProbes;
  /** The time of the last reading. */
  at: number;
}

export const canaryAnalysisController = (ports: {
  readonly askAgents: (question: Question) => Promise<readonly Reply[]>;
}): NodeController => ({
  name: "verdicts",
  start({ world, wakeIn, wake }) {
    let watches = new Map<string, Watch>();
    /** The deployments that await instances. A pass skips them until something changes that they have read. */
    const awaiting = new Set<string>();

    function reviewAwaiting(wakeup: Wakeup): void {
      const { outdated, review } = subjectsOf(world, wakeup, [deployments]);
      for (const id of outdated)
        review(id, () => {
          const deployment = world.get(deployments, id);
          if (deployment !== undefined && awaitsInstances(world, deployment)) awaiting.add(id);
          else awaiting.delete(id);
        });
    }

    function evaluateNow(id: string): void {
      const watch = watches.get(id);
      if (watch !== undefined) watch.at = 0;
      wake();
    }

    function ensureWatch(deployment: Deployment): Watch {
      const { id = 0, baseline = null, since = 0, judged = null } = deployment.row.stage ?? {};
      const known = watches.get(deployment.id);
      if (known?.stage === id && (known.meter === null) === (baseline === null)) return known;
      const probes = new StageProbes(
        (question) => ports.askAgents(question),
        () => evaluateNow(deployment.id),
      );
      return baseline === null
        ? { stage: id, meter: null, probes, at: 0 }
        : { stage: id, meter: new StageMeter(world, deployment), probes, at: judged?.at ?? since };
    }

    return {
      async reconcile(wakeup, now) {
        reviewAwaiting(wakeup);
        // A review may be put off, so the others are checked as they are now.
        const measured = world
          .by(deployments, "measured", "")
          .filter((deployment) => !awaiting.has(deployment.id) && !awaitsInstances(world, deployment))
          .map((deployment) => ({ deployment, watch: ensureWatch(deployment) }));
        watches = new Map(measured.map(({ deployment, watch }) => [deployment.id, watch]));
        const due = measured.filter(({ deployment, watch }) => dueAt(deployment, watch) <= now);
        if (due.length === 0) {
          if (measured.length > 0) wakeIn(Math.min(...measured.map(({ deployment, watch }) => dueAt(deployment, watch))) - now);
          return [];
        }
        for (const { watch } of due) watch.at = now;
        const readings = await readStages(
          world,
          (question) => ports.askAgents(question),
          due.map(({ deployment }) => deployment),
        );
        wake();
        return due.flatMap(({ deployment, watch }, at) =>
          isEvidence(world, deployment, readings[at] ?? [])
            ? [buildCommand(world, deployment, watch, readings[at] ?? [], now)]
            : [],
        );
      },
    };
  },
});

function dueAt({ row }: Deployment, { meter, at }: Watch): number {
  if (meter === null) return at + retryMs;
  const end = stageEnd(row);
  return Math.min(at + row.rollout.evaluateMs, end > at ? end : Infinity);
}

function buildCommand(
  world: World,
  deployment: Deployment,
  watch: Watch,
  readings: readonly TrafficReading[],
  now: number,
): Command {
  const { id } = deployment;
  const { stage, meter, probes } = watch;
  if (meter !== null) {
    const traffic = meter.advance(readings);
    const isReproduced = probes.reproduce(world, deployment, traffic, now);
    return JudgeDeployment.of(id, { stage, ...traffic, ...(isReproduced && { isReproduced }) });
  }
  const own = readings.map(({ entrance, sides }) => ({
    entrance,
    sides: sides.filter(({ routing }) => routing === serviceOf(id)).slice(-sidesMax),
  }));
  return NoteCounters.of(id, { stage, readings: own });
}
