/** The alerts of a run: gives each member the product's evaluator and notifier, and leads through the checks at the end. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { AcknowledgeAlerts, EndSilence, SilenceAlerts } from "@aether/core/internal/monitoring/alert/commands";
import { silences } from "@aether/core/internal/monitoring/alert/state";
import { SetAlertRule } from "@aether/core/internal/monitoring/alert-rule/commands";
import type { Command } from "@aether/core/internal/kernel/command";
import { SetReceiver } from "@aether/core/internal/monitoring/receiver/commands";
import type { Notification } from "@aether/core/internal/monitoring/receiver/text";
import type { Outcome } from "@aether/node/internal/monitoring/alerts/courier";
import { evaluatorControllers } from "@aether/node/internal/monitoring/alerts/evaluator-controllers";
import { notifierController } from "@aether/node/internal/monitoring/alerts/notifier";
import { Scene } from "../cluster/agents/scene.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { AgentsPlan } from "../../plan/agents.ts";
import type { Process } from "../../world/world.ts";
import { AlertRules, cpuRule, receiverSeverities } from "./rules.ts";
import { Telemetry } from "./telemetry.ts";

export class Alerts {
  readonly #scene: Scene;
  readonly #telemetry: Telemetry;
  readonly #rules: AlertRules;

  /** Call it before the first member starts, since members take their alert controllers from `cluster.controllersOf`. */
  constructor(cluster: Cluster, plan: AgentsPlan) {
    this.#scene = new Scene(cluster, plan);
    this.#telemetry = new Telemetry(this.#scene);
    this.#rules = new AlertRules(this.#scene, this.#telemetry);
    cluster.controllersOf = ({ node, clock, process }, { gateway }) => [
      ...evaluatorControllers({
        registry: node.build.registry,
        timers: clock,
        samples: this.#telemetry.feedOf(process),
        onReports: () => () => undefined,
      }),
      notifierController({ gateway, timers: clock, deliver: (_target, notification) => this.#deliver(process, notification) }),
    ];
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  start(): void {
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      const own = events.filter(({ type }) => /^(Alert|Notification|Receiver|Silence)/.test(type));
      for (const { type, id } of own) {
        this.#scene.count(type);
        cluster.world.record("log", `${index} ${type} ${id}`);
      }
      if (own.length > 0) this.#strikeLeader();
      cluster.observe(() => this.#rules.committed(events, index));
    };
    const target = { type: "webhook", url: "https://hooks.example.org" } as const;
    const inTurn = ([first, ...rest]: readonly Command[]): void => first && insist(cluster, first, () => inTurn(rest));
    inTurn([
      SetAlertRule.of("cpu", { settings: cpuRule }),
      SetAlertRule.of("telemetry-absent", { settings: { forMs: 30_000, clearMs: 0 } }),
      ...Object.entries(receiverSeverities).map(([name, severity]) =>
        SetReceiver.of(name, { spec: { target, severity, only: [], groupMs: 3_000, repeatMs: 0 } }),
      ),
    ]);
    this.#telemetry.start();
    this.#scene.repeat("alert orders", 0.04, () => this.#order());
    this.#scene.repeat("clocks back", this.#scene.plan.timeStepsPerS, () => {
      this.#scene.count("stepsBack");
      cluster.world.record("world", "all members' clocks are set a minute back");
      cluster.stepAllClocks(-60_000);
    });
  }

  /** `must` lets time pass until the list is empty. The agents have settled. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { cluster, rows } = this.#scene;
    await must("what is wrong has an alert, and nothing else has", () => {
      for (const { id } of rows.all(silences)) cluster.order(EndSilence.of(id, {}));
      return rows.count(silences) > 0 ? ["a silence"] : this.#rules.wrongAlerts();
    });
    await must("receivers are told of every alert and of its end", () => this.#rules.untold());
  }

  /** Silences or acknowledges the alerts of a random rule or node. */
  #order(): void {
    const { cluster, rows } = this.#scene;
    const draw = cluster.stream("alerts/orders");
    const pattern = draw.pick(["cpu:*", "node-lost:*", ...Array.from(rows.all(agents), ({ id }) => `*:${id}`).toSorted()]);
    cluster.order(
      draw.chance(0.7)
        ? SilenceAlerts.of(pattern, { forMs: 1_000 * (5 + draw.below(60)), because: "" })
        : AcknowledgeAlerts.of(pattern, { note: "" }),
    );
  }

  /** Plays the receiver of a notification. During the faults a request may be lost on its way there, or its answer on the way back. */
  #deliver(process: Process, notification: Notification): Promise<Outcome> {
    const { cluster, hasFaults, plan } = this.#scene;
    const draw = cluster.stream("alerts/deliveries");
    const fate =
      hasFaults && !plan.calm
        ? draw.pick(["arrives", "arrives", "arrives", "arrives", "arrives", "isLost", "isUnanswered"])
        : "arrives";
    this.#scene.count(fate);
    cluster.observe(() => this.#rules.sent(notification, fate !== "isLost"));
    const outcome = { arrived: fate === "arrives", fault: fate === "arrives" ? "" : "it does not answer" };
    return new Promise((resolve) => void cluster.world.after(draw.around(1_500), process, "receiver", () => resolve(outcome)));
  }

  /** Sometimes kills the leader shortly after an entry about alerts. */
  #strikeLeader(): void {
    const { cluster, plan, hasFaults } = this.#scene;
    const draw = cluster.stream("alerts/leaders");
    if (plan.calm || !hasFaults || !draw.chance(0.08)) return;
    cluster.world.after(draw.around(200), null, "alert", () => {
      const node = cluster.leader()?.node;
      if (!this.#scene.hasFaults || node?.process?.alive !== true || node.process.paused) return;
      this.#scene.count("leadersKilled");
      node.crash("is killed over an alert");
    });
  }
}
