/** What a member may say on one connection, evaluated when it sends a frame. */
import type { AgentFrame, Frame, MemberFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { hold } from "../../../checks/violation.ts";
import type { SimHost } from "./sim-host.ts";
import type { AgentRules } from "./rules.ts";
import type { Scene } from "./scene.ts";

export class SessionRules {
  /** The simulator took the member's read barrier away: its answer to the hello may be old. */
  withoutBarrier = false;
  readonly #scene: Scene;
  readonly #rules: AgentRules;
  readonly #simHost: SimHost;
  /** The newest committed index when the host sent its first frame or its latest heartbeat. */
  #askedAt = 0;
  #viewed: number | null = null;

  constructor(scene: Scene, rules: AgentRules, simHost: SimHost) {
    this.#scene = scene;
    this.#rules = rules;
    this.#simHost = simHost;
  }

  agentSends(frame: AgentFrame): void {
    if (frame.t === "receipts") this.#rules.sendsReceipts(this.#simHost, frame.stamp);
    if (frame.t === "join" || frame.t === "hello" || frame.t === "beat") this.#askedAt = this.#scene.cluster.history.top;
  }

  memberSends(frame: MemberFrame): void {
    this.#scene.count(frame.t === "refused" ? `refused.${frame.reason}` : `sent.${frame.t}`);
    if (frame.t === "view") this.#view(frame);
    else if (frame.t === "confirmed") this.#confirmed(frame);
    else if (frame.t === "refused") this.#refused(frame);
    else if (frame.t === "joined" || (frame.t === "certificate" && !this.withoutBarrier))
      this.#isIn(this.#askedAt, "a certificate");
  }

  #view({ epoch: { index } }: Frame<"view">): void {
    const why = (): string => `${this.#simHost.label} greets after ${this.#askedAt} and gets the view of ${index}`;
    if (this.#viewed === null && this.withoutBarrier) this.#scene.count("oldEpochs");
    else if (this.#viewed === null) hold(index >= this.#askedAt, "a first view holds what was committed before the hello", why);
    this.#viewed = index;
    this.#isIn(index, "a view");
  }

  #confirmed({ lease }: Frame<"confirmed">): void {
    const { name, label } = this.#simHost;
    if (lease) this.#isIn(this.#askedAt, "a lease");
    else this.#scene.count("withheldLeases");
    const why = (): string => `${label} has the view of ${this.#viewed}, and sent its heartbeat after ${this.#askedAt}`;
    hold(this.#rules.views.isCurrent(name, this.#viewed ?? 0, this.#askedAt), "a confirmed agent has a current view", why);
  }

  #refused({ reason, message }: Frame<"refused">): void {
    const isOut = this.#rules.outSince.has(this.#simHost.key);
    const isWrong = reason === "invalid" || (["revoked", "left", "not_found"].includes(reason) && !isOut);
    hold(!isWrong, "a sound agent is not sent away", () => `${this.#simHost.label}: ${message}`);
    if (message.includes("already used")) this.#scene.count("usedTokens");
  }

  #isIn(index: number, what: string): void {
    const since = this.#rules.outSince.get(this.#simHost.key) ?? Infinity;
    const why = (): string => `${this.#simHost.label} is out since ${since}, and gets ${what} after ${index}`;
    hold(index < since, "a revoked agent gets nothing more", why);
  }
}
