/** What must hold of alerts and of the messages about them. It reads events, samples and messages, and nothing of the evaluator. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { alerts } from "@aether/core/internal/monitoring/alert/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Notification } from "@aether/core/internal/monitoring/receiver/text";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import type { Telemetry } from "./telemetry.ts";

export const cpuRule = { forMs: 15_000, clearMs: 5_000 };
export const receiverSeverities = { all: "warning", night: "critical" } as const;
/** The default CPU thresholds. `well` is the warning threshold minus its hysteresis band: below it an alert resolves. */
const warning = 75;
const critical = 90;
const well = 70;

/** One alert's past. `firings` are the indexes of the entries that call for a "firing" message, and `ends` those that resolved it. */
interface History {
  raisedAt: number;
  severity: unknown;
  isSilenced: boolean;
  isAcknowledged: boolean;
  readonly firings: number[];
  readonly ends: number[];
  /** The newest firing of which each receiver must hear, unless a silence has come since. */
  due: Partial<Record<string, number>>;
}

/** What a receiver has heard of an alert. `index` is the entry that ordered the message. */
interface Notified {
  readonly index: number;
  readonly as: "firing" | "resolved";
}

export class AlertRules {
  readonly #scene: Scene;
  readonly #telemetry: Telemetry;
  readonly #histories = new Map<string, History>();
  /** By node, how often it has gone missing. Each time allows one alert. */
  readonly #losses = new Map<string, number>();
  readonly #lost = new Set<string>();
  /** By index: the receiver and its message. */
  readonly #ordered = new Map<number, string>();
  /** The keys of the messages that have reached their receiver. */
  readonly #arrived = new Set<string>();
  /** By receiver and alert. */
  readonly #notified = new Map<string, Notified[]>();

  constructor(scene: Scene, telemetry: Telemetry) {
    this.#scene = scene;
    this.#telemetry = telemetry;
  }

  committed(events: readonly DomainEvent[], index: number): void {
    for (const event of events) {
      const { type, id } = event;
      if (type === "AgentLost") this.#lost.add(id);
      if (type === "AgentReturned" || type === "AgentJoined") this.#lost.delete(id);
      // A drained node may be silent. Back on duty, it is missed again.
      if (type === "AgentLost" || (type === "AgentDrainCancelled" && this.#lost.has(id)))
        this.#losses.set(id, (this.#losses.get(id) ?? 0) + 1);
      if (type === "NotificationOrdered") this.#ordered.set(index, JSON.stringify([id, event["message"]]));
      if (!type.startsWith("Alert") || type.startsWith("AlertRule")) continue;
      const history = this.#histories.get(id) ?? {
        raisedAt: 0,
        severity: null,
        isSilenced: false,
        isAcknowledged: false,
        firings: [],
        ends: [],
        due: {},
      };
      this.#histories.set(id, history);
      this.#checkEvidence(event, history);
      this.#record(event, history, index);
    }
  }

  /**
   * Checks that the losses of nodes and the CPU samples justify this event. Call it before `#record`, while `raisedAt` is still the earlier
   * time.
   */
  #checkEvidence({ type, id, why }: DomainEvent, { raisedAt, ends }: History): void {
    const [rule, node = ""] = id.split(":");
    const readings = this.#telemetry.seen.map((rounds) =>
      rounds.flatMap(({ at, cpu }) => (cpu.has(node) ? { at, value: cpu.get(node) ?? 0 } : [])),
    );
    if (type === "AlertRaised" && rule === "node-lost")
      hold(ends.length < (this.#losses.get(node) ?? 0), "one loss raises one alert", () => id);
    if (rule !== "cpu") return;
    // Some process has seen, since the alert was last raised, the end of a stretch of at least `forMs` without a sample below `well`.
    const hasLasted = readings.some((all) =>
      all.some(({ at }, last) => {
        const first = all[all.findLastIndex(({ value }, place) => place <= last && value < well) + 1];
        return at >= raisedAt && first !== undefined && at - first.at >= cpuRule.forMs;
      }),
    );
    if (type === "AlertRaised") hold(hasLasted, "a threshold alert has lasted for its time", () => id);
    const wasWell = readings.flat().some(({ at, value }) => at >= raisedAt && value < well);
    if (type === "AlertResolved" && why === "well") hold(wasWell, "only a sample beyond the band resolves an alert", () => id);
  }

  #record({ type, severity, silenced }: DomainEvent, history: History, index: number): void {
    const isWorse =
      type === "AlertRaised" || (type === "AlertChanged" && history.severity === "warning" && severity === "critical");
    const isNotifiable = isWorse || (type === "AlertUnsilenced" && !history.isAcknowledged);
    if (type === "AlertRaised") {
      history.raisedAt = this.#scene.cluster.world.now;
      history.isSilenced = silenced === true;
    }
    if (type === "AlertSilenced") {
      history.isSilenced = true;
      history.due = {};
    }
    if (type === "AlertUnsilenced") history.isSilenced = false;
    if (type === "AlertAcknowledged" || isWorse) history.isAcknowledged = !isWorse;
    if (type === "AlertResolved") history.ends.push(index);
    history.severity = severity ?? history.severity;
    if (isNotifiable) history.firings.push(index);
    if (!isNotifiable || history.isSilenced) return;
    for (const [name, least] of Object.entries(receiverSeverities))
      if (least === "warning" || history.severity === least) history.due[name] = index;
  }

  /** Checks a message that a member sends. Its key ends with the index of the entry that ordered it. */
  sent({ key, receiver, message }: Notification, arrives: boolean): void {
    const index = Number(key.split("-").at(-1));
    hold(
      this.#ordered.get(index) === JSON.stringify([receiver, message]),
      "a message is sent as it was committed, under its key",
      () => key,
    );
    if (!arrives) return;
    if (this.#arrived.has(key)) {
      this.#scene.count("repeatedKeys");
      // At its end a calm run too is cut down to a quorum, which may replace the leader.
      const { plan, hasFaults } = this.#scene;
      return hold(!plan.calm || !hasFaults, "without faults no message is sent again", () => key);
    }
    this.#arrived.add(key);
    for (const group of message.groups)
      for (const as of ["firing", "resolved"] as const)
        for (const id of group[as].subjects.map((subject) => `${group.rule}:${subject}`)) {
          const notified = this.#notified.get(`${receiver} ${id}`) ?? [];
          const before = Math.max(0, ...notified.map((one) => (one.index < index ? one.index : 0)));
          const { firings = [], ends = [] } = this.#histories.get(id) ?? {};
          const isNew = (as === "firing" ? firings : ends).some((at) => at > before && at < index);
          hold(isNew, "nothing is told twice", () => `${receiver} hears again that ${id} is ${as}, in ${key}`);
          this.#notified.set(`${receiver} ${id}`, [...notified, { index, as }]);
        }
  }

  /** The alerts that do not match the nodes' state. Meaningful only once the CPU values have stopped changing. */
  wrongAlerts(): readonly string[] {
    const { rows } = this.#scene;
    return [...rows.all(agents)].flatMap(({ id: node, row }) => {
      const isActive = row.key !== null && !row.left && !row.revoked;
      const cpu = isActive ? (this.#telemetry.cpu.get(node) ?? 0) : 0;
      const isLost = isActive && row.contact === "lost" && row.duty !== "decommissioned" && row.duty !== "shutting-down";
      const wanted = {
        cpu: allowedSeverities(cpu),
        "node-lost": [isLost ? "warning" : "none"],
      };
      return Object.entries(wanted).flatMap(([rule, allowed]) => {
        const alert = rows.get(alerts, `${rule}:${node}`)?.row;
        const is = alert?.resolved === null ? alert.severity : "none";
        // An alert that has risen more than three times is flapping, and is held open for longer than a run lasts.
        const isHeld = is !== "none" && (alert?.rises.length ?? 0) > 3 && !allowed.includes("critical");
        return allowed.includes(is) || isHeld ? [] : `${rule}:${node} is ${is}, not ${allowed.join(" or ")}`;
      });
    });
  }

  /** The alerts and resolutions of which a receiver has yet to hear, in words. */
  untold(): readonly string[] {
    return [...this.#histories].flatMap(([id, { due }]) =>
      Object.keys(receiverSeverities).flatMap((receiver) => {
        const last = this.#notified
          .get(`${receiver} ${id}`)
          ?.toSorted((a, b) => a.index - b.index)
          .at(-1);
        if ((last?.index ?? 0) < (due[receiver] ?? 0)) return `${receiver} has not heard of ${id} at ${due[receiver]}`;
        return last?.as === "firing" && this.#scene.rows.get(alerts, id)?.row.resolved !== null
          ? `${receiver} has not heard that ${id} is resolved`
          : [];
      }),
    );
  }
}

/** The severities that the CPU alert may have at this load. Within the hysteresis band, an alert stays as it was. */
function allowedSeverities(cpu: number): string[] {
  if (cpu >= critical) return ["critical"];
  if (cpu >= warning) return ["warning"];
  return cpu >= well ? ["warning", "none"] : ["none"];
}
