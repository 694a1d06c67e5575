/** The simulated operator: creates join tokens, places jobs, drains and removes agents. Only the creation of a token is retried. */
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import {
  DrainAgent,
  DrainWithVolumes,
  RevokeAgent,
  ShutDownAgent,
  UndrainAgent,
} from "@aether/core/internal/cluster/agent/commands";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import { jobs, PlaceJob } from "@aether/node/internal/cluster/agent-sessions/testing/job-noun";
import { insist } from "../../../cluster/newcomers.ts";
import type { Stream } from "../../../world/stream.ts";
import type { SimHost } from "./sim-host.ts";
import type { Scene } from "./scene.ts";

export class Operator {
  readonly #scene: Scene;
  readonly #hosts: readonly SimHost[];
  readonly #addHost: (name: string, secret: string) => SimHost;
  readonly #draw: Stream;

  constructor(scene: Scene, simHosts: readonly SimHost[], addHost: (name: string, secret: string) => SimHost) {
    this.#scene = scene;
    this.#hosts = simHosts;
    this.#addHost = addHost;
    this.#draw = scene.cluster.stream("agents/operator");
  }

  start(): void {
    const scene = this.#scene;
    const { boxes: hostCount, removalsPerS } = scene.plan;
    const names = Array.from({ length: hostCount }, (_, i) => `a${i + 2}`);
    this.#invite(["a1"], 1);
    // One host too many: they race for the last use.
    this.#invite(names, names.length - 1);
    for (const { name } of scene.cluster.nodes.slice(0, scene.plan.onMembers ?? 0)) this.#invite([name], 1);
    const hasJobs = scene.cluster.plan.workloads === undefined;
    scene.repeat("placing", hasJobs ? 0.4 : 0, () => this.#place(`plain${this.#draw.below(hostCount)}`, this.#draw.chance(0.1)));
    scene.repeat("moving", hasJobs ? 1 : 0, () => this.#moveSingletons());
    scene.repeat("draining", scene.plan.drainsPerS, () => this.#drain());
    scene.repeat("removing", removalsPerS * hostCount, () => this.#remove());
    scene.repeat("progress", 0.5, () => this.#draw.pick(this.#hosts).jobs.advance());
  }

  #invite(names: readonly string[], uses: number): void {
    const secret = `secret ${this.#scene.count("tokens")}`;
    const hash = secretHash(secret);
    const invited = names.map((name) => this.#addHost(name, secret));
    const member = this.#scene.cluster.nodes.find(({ name }) => name === names[0]);
    insist(this.#scene.cluster, CreateAgentToken.of(tokenIdOf(hash), { hash, uses, ...(member && { name: member.name }) }), () =>
      invited.forEach((simHost) => simHost.start()),
    );
  }

  #place(id: string, needsMore = false): void {
    const fit = this.#scene.rows.by(agents, "contact", "reachable");
    if (fit.length === 0) return;
    const text = `placement ${this.#scene.count("placements")}`;
    this.#scene.cluster.order(
      PlaceJob.of(id, { node: this.#draw.pick(fit).id, text, needs: agentFeatureLevel + Number(needsMore) }),
    );
  }

  #moveSingletons(): void {
    const { rows } = this.#scene;
    for (const id of ["singleton0", "singleton1", "singleton2"]) {
      const node = rows.get(jobs, id)?.row.node;
      if (node === undefined || rows.get(agents, node)?.row.contact === "lost") this.#place(id);
    }
  }

  /** Some drains are cancelled at once, while their receipts are under way. */
  #drain(): void {
    const { cluster } = this.#scene;
    const { name } = this.#draw.pick(this.#hosts);
    // Only this profile models the copying of volumes.
    const movesVolumes = cluster.plan.profile === "migrations" && cluster.stream("drained volumes").chance(0.5);
    cluster.order((movesVolumes ? DrainWithVolumes : DrainAgent).of(name, {}));
    const undrain = (): unknown => this.#scene.hasFaults && cluster.order(UndrainAgent.of(name, {}));
    cluster.world.after(this.#draw.around(this.#draw.pick([500, 15_000])), null, "undrain", undrain);
  }

  /** Removes an agent in one of three ways. A new host then joins under the same name. */
  #remove(): void {
    const { cluster } = this.#scene;
    const { name, agent, process } = this.#draw.pick(this.#hosts.filter(({ spared }) => !spared));
    const way = this.#draw.next();
    if (way < 0.7) cluster.order(RevokeAgent.of(name, {}));
    else if (way < 0.85) cluster.order(ShutDownAgent.of(name, { force: true, reason: "simulated" }));
    else if (process?.paused === false) agent?.leave();
    this.#scene.beforeEnd(this.#draw.around(8_000), () => this.#invite([name], 1));
  }
}
