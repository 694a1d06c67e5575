/** Two hubs and a leader's controllers on one log in memory, under a manual clock. A test decides who lags and who is cut off. */
import { reject, type Command } from "@aether/core/internal/kernel/command";
import type { DomainEvent, EventContext, Identity } from "@aether/core/internal/kernel/event";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { registry as shipped } from "@aether/core/internal/registry";
import { clusterId, operator, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import type { Answer } from "@aether/store/internal/types";
import { makeLog } from "../../../base/process/log.ts";
import { fromPure } from "../../runner/controller.ts";
import { Worker } from "../../runner/worker.ts";
import { Hub } from "../hub.ts";
import { Liveness } from "../lost-node-detector.ts";
import { certificateDays, type AgentCertificate, type Authority, type Heard, type SessionPorts } from "../ports.ts";
import { job } from "./job-noun.ts";

const registry = makeRegistry([...shipped.nouns, job]);
const log = makeLog(
  () => undefined,
  () => new Date(0),
);
const noQuorum = reject("no_leader", "there is no quorum");

interface Entry extends EventContext {
  readonly events: readonly DomainEvent[];
}
type Listener = (changed: ReadonlySet<string> | null, applied: number) => void;

class Replica {
  readonly world = makePlainWorld(registry);
  readonly #listeners = new Set<Listener>();
  applied = 0;

  onApplied(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  catchUp(entries: readonly Entry[], bySnapshot = false): void {
    const changed = new Set<string>();
    for (const { events, ...context } of entries.slice(this.applied)) {
      this.world.apply(events, context);
      for (const { type, id } of events) changed.add(`${registry.nounOf(type)?.name}/${id}`);
    }
    this.applied = entries.length;
    for (const listener of this.#listeners) listener(bySnapshot ? null : changed, this.applied);
  }
}

export interface LabMember {
  readonly address: string;
  readonly store: Replica;
  hub: Hub;
  /** `lagging` reaches the leader and applies nothing. `deposed` is cut off, and believes that its reads are current. */
  state: "sound" | "lagging" | "cut" | "deposed";
}

export class Lab {
  readonly clock = makeManualClock();
  readonly entries: Entry[] = [];
  readonly leader = new Replica();
  readonly members: readonly [LabMember, LabMember];
  /** Messages that reached the leader. */
  readonly reported: Heard[] = [];
  clusterId = clusterId;
  wallAheadMs = 1_798_000_000_000;
  hasQuorum = true;
  /** The leader's own commands commit so much later. */
  commitMs = 0;
  readonly #liveness: Liveness;
  #workers: readonly Worker[] = [];

  constructor() {
    const member = (address: string): LabMember => {
      const base = { address, store: new Replica(), state: "sound" } as const;
      return Object.assign(base, { hub: new Hub(this.#portsOf(base)) });
    };
    this.members = [member("127.0.0.1:8401"), member("127.0.0.1:8402")];
    const gateway = { barrier: async () => (this.hasQuorum ? this.entries.length : noQuorum) };
    this.#liveness = new Liveness({ store: this.leader, timers: this.clock, gateway });
    this.leader.onApplied((changed) => this.#workers.forEach((worker) => changed?.forEach((thing) => worker.changed(thing))));
    for (const events of readyCluster(2).entries) this.append(events);
    this.elect();
  }

  readonly wall = (): number => Math.floor(this.clock.now() + this.wallAheadMs);

  /** Types of the events of one thing. */
  eventsOf(id: string): readonly string[] {
    return this.entries.flatMap(({ events }) => events.filter((event) => event.id === id).map(({ type }) => type));
  }

  submit(command: Command, actor: Identity = operator): Answer {
    const decision = registry.command(command.type)?.decide(this.leader.world, command, { actor, at: this.wall(), bits: "" });
    if (decision === undefined) throw new Error(`there is no command ${command.type}`);
    if ("rejected" in decision) return { ok: false, rejection: decision, leader: 1 };
    if (decision.events.length > 0) this.append(decision.events, actor);
    return { ok: true, index: this.entries.length, version: 0, changed: true, replayed: false, answer: decision.answer };
  }

  append(events: readonly DomainEvent[], actor = operator): void {
    this.entries.push({ events, actor, at: this.wall(), index: this.entries.length + 1 });
    this.leader.catchUp(this.entries);
    for (const { store, state } of this.members) if (state === "sound") store.catchUp(this.entries);
  }

  depose(): void {
    this.hasQuorum = false;
    for (const worker of this.#workers) void worker.stop();
    this.#liveness.onRole({ state: "follower", term: 1, leader: 0 });
  }

  elect(): void {
    this.hasQuorum = true;
    const pure = registry.nouns.flatMap(({ controller }) => (controller === undefined ? [] : [fromPure(controller)]));
    this.#workers = [this.#liveness, ...pure].map(
      (controller) =>
        new Worker(controller, {
          node: "n1",
          store: {
            world: this.leader.world,
            submit: (s, done) => void this.clock.after(this.commitMs, () => done(this.submit(s.command, s.actor))),
          },
          timers: this.clock,
          clock: { now: this.wall },
          log,
          onError: (error) => {
            throw error;
          },
        }),
    );
  }

  /** Goes on under another cluster id, as after `cluster recover`. */
  recover(to: string): void {
    for (const { hub } of this.members) hub.stop();
    const facts = { from: "n1", oldClusterId: this.clusterId, clusterId: to, member: 9, upTo: this.entries.length, chain: "" };
    this.clusterId = to;
    this.append([{ type: "ClusterRecovered", v: 1, id: "home", ...facts }]);
    for (const member of this.members) member.hub = new Hub(this.#portsOf(member));
  }

  /** Certificates are JSON here, and a key is its own digest. */
  readonly authority: Authority = {
    ca: "the CA",
    readRequest: async (key) => (key === "" ? null : { digest: key, publicKey: key }),
    certify: async (name, key) => {
      const from = this.wall();
      const until = this.wall() + certificateDays * 86_400_000;
      return JSON.stringify({
        name,
        clusterId: this.clusterId,
        digest: key,
        publicKey: key,
        from,
        until,
      } satisfies AgentCertificate);
    },
    sign: async (statement) => `the CA: ${statement}`,
  };

  #portsOf(member: Omit<LabMember, "hub">): SessionPorts {
    const reaches = (): boolean => member.state === "sound" || member.state === "lagging";
    return {
      clusterId: this.clusterId,
      node: "n1",
      relay: member.address,
      registry,
      store: member.store,
      gateway: {
        settle: async (s) =>
          reaches() && this.hasQuorum ? this.submit(s.command, s.actor) : { ok: false, rejection: noQuorum, leader: 0 },
        barrier: async () =>
          member.state === "deposed" || (member.state === "sound" && this.hasQuorum) ? member.store.applied : noQuorum,
      },
      notifyLeader: async (heard) => {
        if (!reaches()) return null;
        this.reported.push(heard);
        return this.#liveness.confirm(heard);
      },
      authority: async () => this.authority,
      timers: this.clock,
      clock: { now: this.wall },
      log,
      onRefused: () => undefined,
    };
  }
}
