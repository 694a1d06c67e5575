/** A daemon's controllers of alerts: the evaluator, which raises them, and the notifier, which sends them to receivers. */
import { dirname } from "node:path";
import { registry } from "@aether/core/internal/registry";
import type { SampleFeed } from "@aether/core/internal/monitoring/telemetry/measures";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { CourierPorts } from "./courier.ts";
import type { DeliveryParts } from "./deliver.ts";
import { evaluatorControllers, type EvaluatorPorts } from "./evaluator-controllers.ts";
import { notifierController } from "./notifier.ts";
import type { PeerObserver } from "./peer-observer.ts";

export interface AlertParts extends Pick<CourierPorts, "gateway">, Pick<EvaluatorPorts, "onTraffic"> {
  readonly node: { readonly name: string };
  readonly dataDir: string;
  readonly samples: SampleFeed;
  readonly observer: PeerObserver;
  readonly secrets: { lookUp(reference: string, purpose: "alert"): Promise<string> };
  readonly agents: { ask: DeliveryParts["askAgents"] };
}

export function alertControllers({
  node,
  dataDir,
  samples,
  onTraffic,
  observer,
  secrets,
  agents,
  gateway,
}: AlertParts): readonly NodeController[] {
  const delivery: DeliveryParts = {
    node: node.name,
    // Beside the data folder, which a repair may move away.
    home: dirname(dataDir),
    lookUp: (reference) => secrets.lookUp(reference, "alert"),
    askAgents: (question) => agents.ask(question),
  };
  return [
    ...evaluatorControllers({
      registry,
      timers: systemClock,
      samples,
      onTraffic,
      askAgents: delivery.askAgents,
      onReports: observer.onReports,
    }),
    notifierController({
      gateway,
      timers: systemClock,
      deliver: async (...attempt) => (await import("./deliver.ts")).deliver(delivery, ...attempt),
    }),
  ];
}
