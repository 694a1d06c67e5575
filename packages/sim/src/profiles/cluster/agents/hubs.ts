/** Runs the product's hub, which serves agents' sessions, on every running member. Certificates are JSON here, and a key is its own digest. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { makeLog } from "@aether/node/internal/base/process/log";
import { askMembers } from "@aether/node/internal/cluster/agent-sessions/ask-members";
import { Hub } from "@aether/node/internal/cluster/agent-sessions/hub";
import type { Liveness } from "@aether/node/internal/cluster/agent-sessions/lost-node-detector";
import {
  certificateDays,
  type AgentCertificate,
  type Authority,
  type Confirmation,
  type Heard,
  type SessionPorts,
} from "@aether/node/internal/cluster/agent-sessions/ports";
import type { Question, Reply } from "@aether/node/internal/cluster/agent-sessions/questions";
import type { Running, SimNode } from "../../../cluster/node.ts";
import type { StartParts } from "../../../cluster/start.ts";
import { clusterId } from "../../../world/names.ts";
import type { Process } from "../../../world/world.ts";
import type { SimHost } from "./sim-host.ts";
import type { Scene } from "./scene.ts";

/** A running member's hub, with what it was built from. */
export interface Serving {
  readonly hub: Hub;
  readonly ports: SessionPorts;
  readonly liveness: Liveness;
  readonly process: Process;
  readonly store: Running["store"];
  /** While this is set, the hub's read barriers pass at once. */
  skipsBarrier: boolean;
}

/** How long a member waits for the leader to confirm what it has heard from its agents. */
const reportWithinMs = 3_000;
const lifeMs = certificateDays * 86_400_000;

export class Hubs {
  readonly #scene: Scene;
  readonly #serving = new Map<string, Serving>();

  constructor(scene: Scene) {
    this.#scene = scene;
    scene.cluster.onRuns = (parts, running, liveness) => this.#serve(parts, running, liveness);
    scene.cluster.askAgents = (parts, question) => this.#ask(parts, question);
  }

  at(node: string): Serving | undefined {
    return this.#serving.get(node);
  }

  #serve({ cluster, node, process, clock }: StartParts, { store, gateway, member }: Running, liveness: Liveness): void {
    const authority = this.#authority(() => clock.wall());
    const ports: SessionPorts = {
      clusterId,
      node: node.name,
      relay: `${member}/${cluster.counts.starts}`,
      registry: cluster.rules,
      store,
      gateway: { ...gateway, barrier: (ms) => (serving.skipsBarrier ? Promise.resolve(store.applied) : gateway.barrier(ms)) },
      notifyLeader: (heard) =>
        store.role.state === "leader" ? liveness.confirm(heard) : this.#reportToLeader(node, store.role.leader, heard),
      authority: () => Promise.resolve(authority),
      timers: clock,
      clock: { now: () => clock.wall() },
      // A hub logs only what went wrong in it.
      log: makeLog(
        (line) => process.alive && cluster.failed(new Error(line)),
        () => new Date(0),
      ),
      onRefused: () => undefined,
    };
    const hub = new Hub(ports);
    const serving: Serving = { hub, ports, liveness, process, store, skipsBarrier: false };
    this.#serving.set(node.name, serving);
    process.onDeath(() => this.#serving.delete(node.name));
    store.onApplied((changed) => changed === null && hub.sessions > 0 && this.#scene.count("snapshotsInSession"));
  }

  /** A fake CA. Some of its certificates are about to expire, and some about to enter the last third of their lifetime. */
  #authority(now: () => number): Authority {
    const draw = this.#scene.cluster.stream("agents/certificates");
    return {
      ca: "simulated",
      readRequest: async (key) => ({ digest: key, publicKey: key }),
      certify: async (name, key) => {
        const until = now() + draw.pick([0, lifeMs / 3, lifeMs / 2]) + draw.between(5_000, 40_000);
        return JSON.stringify({ name, clusterId, digest: key, publicKey: key, from: 0, until } satisfies AgentCertificate);
      },
      sign: async () => "",
    };
  }

  /** Puts a question, such as a call for bids, to the agents of this member's hub and of all other members' hubs. */
  async #ask({ node }: Pick<StartParts, "node">, question: Question): Promise<readonly Reply[]> {
    const own = this.at(node.name);
    if (own === undefined) return [];
    const { voters, learners } = own.store.membership;
    const through = (member: number) => async (passed: Question) =>
      (await this.#request(node, member, question.withinMs, ({ hub }) => hub.questions.ask(passed))) ?? [];
    const others = [...voters, ...learners].filter((member) => member !== node.member);
    return askMembers(question, (asked) => own.hub.questions.ask(asked), others.map(through));
  }

  #reportToLeader(node: SimNode, leader: number, heard: Heard): Promise<Confirmation | null> {
    return this.#request(node, leader, reportWithinMs, ({ liveness }) => liveness.confirm(heard));
  }

  /** Runs `serve` at the member `other`, over the network there and back. Null without an answer within `ms`. */
  #request<T>({ name, process }: SimNode, other: number, ms: number, serve: (at: Serving) => Promise<T>): Promise<T | null> {
    const { cluster } = this.#scene;
    const { world, network } = cluster;
    const chance = cluster.stream("agents/relay");
    const to = cluster.nodes.find(({ member }) => member === other)?.name ?? "";
    const target = this.at(to);
    return new Promise((resolve) => {
      if (target === undefined || process === null) return resolve(null);
      world.after(ms, process, "no confirmation", () => resolve(null));
      const answer = (reply: T): void =>
        network.pass(to, name, chance, () => world.within(process, "confirmation", () => resolve(reply)));
      const ask = (): void => void serve(target).then(answer, (error: unknown) => cluster.failed(error));
      network.pass(name, to, chance, () => world.within(target.process, "heard", ask));
    });
  }
}

/** Whether the member knows the host's agent, but has applied less of the log than the view on the host's disk reflects. */
export const isBehind = ({ store }: Serving, { name, key, disk }: SimHost): boolean =>
  store.applied < (disk.view?.epoch.index ?? 0) && store.world.get(agents, name)?.row.key === key;
