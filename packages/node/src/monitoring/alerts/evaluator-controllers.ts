/** Runs the evaluator of alert rules on every member, and submits its commands on the leader (docs/internals/monitoring.md). */
import { AlertEvaluator } from "@aether/core/internal/monitoring/alert-evaluation/evaluator";
import type { MemberFaults } from "@aether/core/internal/monitoring/alert-rule/member-faults";
import { collectConditions } from "@aether/core/internal/monitoring/alert-rule/rules";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { SampleFeed } from "@aether/core/internal/monitoring/telemetry/measures";
import type { Clock } from "@aether/raft/internal/types";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { VisitPorts } from "../../delivery/routing/visit.ts";
import type { TrafficHistory } from "../telemetry/traffic-history.ts";
import { FrontPages } from "./front-pages.ts";

export interface EvaluatorPorts {
  readonly registry: Registry;
  readonly timers: Pick<Clock, "now">;
  readonly samples: Pick<SampleFeed, "onRound">;
  readonly onTraffic?: TrafficHistory["onRound"] | undefined;
  readonly askAgents?: VisitPorts["ask"];
  /** What the members that answer say of themselves, by name. Returns the unsubscriber. */
  readonly onReports: (listener: (reports: ReadonlyMap<string, MemberFaults>) => void) => () => void;
}

export function evaluatorControllers({
  registry,
  timers,
  samples,
  onTraffic,
  askAgents = async () => [],
  onReports,
}: EvaluatorPorts): readonly NodeController[] {
  const conditions = collectConditions(registry.nouns);
  const shared = { isLeading: false, wake: (): void => undefined };
  const evaluating: NodeController = {
    name: "alerts",
    runsOn: "member",
    gapMs: 500,
    auditsItself: true,
    start({ world, wake, wakeIn, noteWork }) {
      const evaluator = new AlertEvaluator(world, conditions);
      const frontPages = new FrontPages({ world, ask: askAgents });
      shared.wake = wake;
      const stops = [
        samples.onRound((round) => {
          evaluator.takeRound(round, timers.now());
          wake();
        }),
        onTraffic?.((round, at) => {
          const dueBefore = evaluator.dueAt(shared.isLeading);
          evaluator.takeTraffic(frontPages.addTo(round), timers.now(), at);
          if (evaluator.dueAt(shared.isLeading) < dueBefore) wake();
        }),
        onReports((reports) => evaluator.takeReports(reports, timers.now()) && wake()),
      ];
      return {
        reconcile(wakeup, clusterNow) {
          const now = timers.now();
          evaluator.notice(wakeup, now, clusterNow);
          const [missed] = evaluator.takeMissed();
          if (missed !== undefined && shared.isLeading) noteWork?.(`the verdict of ${missed}`);
          const cluster = theCluster(world)?.row;
          const mayWrite = shared.isLeading && cluster?.state === "ready";
          const commands = mayWrite ? evaluator.commands(now) : [];
          wakeIn(Math.max(0, evaluator.dueAt(mayWrite) - now));
          return commands;
        },
        stop: () => stops.forEach((stop) => stop?.()),
      };
    },
  };
  // The runner starts this when the leader's rows hold all that earlier leaders committed.
  const leading: NodeController = {
    name: "alerts-leadership",
    start() {
      shared.isLeading = true;
      shared.wake();
      return { reconcile: () => [], stop: () => void (shared.isLeading = false) };
    },
  };
  return [evaluating, leading];
}
