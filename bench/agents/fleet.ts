/** A cluster, its agents, and an operator's connection to it. */
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { leaseMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import { agents, type AgentRow } from "@aether/core/internal/cluster/agent/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Stored } from "@aether/core/internal/kernel/world";
import { makeKey, makeToken } from "@aether/node/internal/agent/link/keys";
import type { AgentIdentity } from "@aether/node/internal/agent/ports";
import { openStreamClient, type StreamClient } from "@aether/node/internal/cluster/client/stream-client";
import { clientTls, type TlsMaterial } from "@aether/node/internal/base/pki/tls";
import { joinTestAgent } from "@aether/node/internal/testing/test-agent";
import type { AetherCluster } from "../aether-cluster.ts";
import { ask } from "../member-http.ts";
import { pause } from "../stage.ts";
import { BenchHost, type Equipment } from "./bench-host.ts";
import type { AgentsData } from "./figures.ts";
import { inParallel, spentOn } from "./meters.ts";

type Labels = Readonly<Record<string, string>>;
export type Equip = (name: string, identity: AgentIdentity, key: string) => Equipment;

export class Fleet {
  readonly cluster: AetherCluster;
  /** The members' ports for agents. */
  readonly addresses: readonly string[];
  /** Those that were not killed. */
  readonly hosts: BenchHost[] = [];
  readonly #operator: TlsMaterial;
  readonly #client: StreamClient;
  readonly #equip: Equip;
  #named = 0;

  constructor(cluster: AetherCluster, operator: TlsMaterial, equip: Equip = () => ({})) {
    const { nodes, clusterId } = cluster.harness;
    const endpoints = nodes.map(({ address }) => address);
    this.cluster = cluster;
    this.addresses = endpoints.map(agentAddressOf);
    this.#operator = operator;
    this.#equip = equip;
    this.#client = openStreamClient({ endpoints, tls: clientTls(operator, { clusterId }), deadlineMs: 30_000 });
  }

  async token(uses: number, labels: Labels = {}): Promise<string> {
    const { harness } = this.cluster;
    const { text, hash } = makeToken(harness.clusterId, harness.ca.certificate);
    await this.submit(CreateAgentToken.of(tokenIdOf(hash), { hash, uses, labels }));
    return text;
  }

  /** Joins boxes at all members in turn, and starts them. Only the joins are timed. */
  async add(count: number, labels: Labels = {}): Promise<AgentsData["joins"]> {
    const text = await this.token(count, labels);
    const keys = Array.from({ length: count }, makeKey);
    const { ms, cpuMs } = await spentOn(this.cluster.pids, () =>
      inParallel(keys, async (key) => {
        const n = this.#named++;
        const identity = await joinTestAgent(this.addresses[n % this.addresses.length]!, text, `box-${n}`, key);
        if ("reason" in identity) throw new Error(`box-${n} did not join: ${identity.message}`);
        this.hosts.push(new BenchHost(identity, key, this.#equip(identity.name, identity, key)));
      }),
    );
    await inParallel(this.hosts.slice(-count), (host) => host.start());
    await this.confirmed(0);
    return { count, perSecond: (1_000 * count) / ms, cpuMs: cpuMs / count };
  }

  /** Waits until all have a session, elsewhere than at `dead`, and a lease for a heartbeat that they sent after `since`. */
  async confirmed(since: number, dead?: string): Promise<void> {
    const holds = (host: BenchHost): boolean => host.leaseUntil > since + leaseMs && host.member !== null && host.member !== dead;
    for (const until = performance.now() + 60_000; !this.hosts.every(holds); await pause(200))
      if (performance.now() > until) throw new Error("not all agents are confirmed within a minute");
  }

  /** Closes the sockets of the last ones without a word, as SIGKILL does. */
  kill(count: number): readonly BenchHost[] {
    const killed = this.hosts.splice(-count);
    for (const host of killed) host.stop();
    return killed;
  }

  submit(command: Command): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#client.submit(command, crypto.randomUUID(), (answer) =>
        answer.ok ? resolve() : reject(new Error(`${command.type} was refused: ${answer.rejection.message}`)),
      );
    });
  }

  rowOf({ name }: Pick<BenchHost, "name">): Promise<Stored<AgentRow>> {
    return new Promise((resolve, reject) => {
      this.#client.get(agents.name, name, (read) =>
        read.ok && read.stored !== null
          ? resolve(read.stored as Stored<AgentRow>)
          : reject(new Error(`cannot read ${name}: ${JSON.stringify(read)}`)),
      );
    });
  }

  async leader(): Promise<{ readonly place: number; readonly term: number; readonly applied: number }> {
    const place = await this.cluster.leader();
    return { ...(await this.read<{ readonly term: number; readonly applied: number }>(place, "/v1/member")), place };
  }

  async read<T>(place: number, path: string): Promise<T> {
    const answer = await ask(this.cluster.harness.nodes[place]!.address, this.#operator, "GET", path, undefined, 30_000);
    if (answer?.status !== 200) throw new Error(`cannot read ${path}: ${JSON.stringify(answer)}`);
    return answer.body as T;
  }

  stop(): void {
    for (const host of this.hosts) host.stop();
    this.#client.close();
  }
}
