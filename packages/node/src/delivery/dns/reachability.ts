/**
 * Tracks whether the instances on silent nodes are still reachable. The leader pings the agents, and asks witnesses (agents that answered)
 * to connect to the instances of those that did not: docs/internals/delivery.md.
 */
import { workloadOf } from "@aether/core/internal/workloads/placement/state";
import type { EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import {
  connectMs,
  probeTargetsMax,
  probeTopic,
  type Probe,
  type ProbeAnswer,
  type ProbeTarget,
} from "@aether/core/internal/delivery/discovery/probe";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

export type AskAgents = (question: Question) => Promise<readonly Reply[]>;

const pingMs = 1_000;
/** The deadline of a probe. Agents of other members get 80 % of it. */
const probeMs = 1.4 * connectMs;
/** The witnesses for one batch of suspects, the nodes without endpoints that are pinged in each pool, and the batches in a round. */
const witnessesAsked = 2;
const idleWitnessesOfPool = 3;
const questionsMax = 16;
/** More silent nodes of a pool than both of these point to a fault of the network or of a member. */
const silentMax = { count: 2, share: 0.2 };

/** A node that has endpoints. */
interface Watched {
  readonly endpoints: Map<string, EndpointRow>;
  /** Undefined until this leader has asked. */
  isHeard: boolean | undefined;
  /** While it is silent: whether a witness reached each endpoint, and in which round. */
  readonly probed: Map<string, { readonly isReached: boolean | undefined; readonly round: number }>;
}

/** An endpoint on a silent node, with what witnesses try. */
interface Suspect {
  readonly id: string;
  readonly node: Watched;
  readonly pool: string;
  readonly target: ProbeTarget;
}

interface Round {
  readonly round: number;
  /** Ids that a failed probe does not unlist. */
  readonly spared: ReadonlySet<string>;
  /** Resolves when the silent nodes have had their second chance. */
  readonly again: Promise<void>;
}

export class Reachability {
  readonly #ask: AskAgents;
  readonly #onChange: (id: string) => void;
  readonly #peersOf: (node: string) => readonly string[];
  readonly #nodes = new Map<string, Watched>();
  readonly #nodeOf = new Map<string, string>();
  /** The pool of each agent that is in contact. */
  readonly pools = new Map<string, string>();
  #round = 0;

  /** `onChange`: the verdict on this endpoint may be another. `peersOf`: in the private network. */
  constructor(ask: AskAgents, onChange: (id: string) => void, peersOf: (node: string) => readonly string[]) {
    this.#peersOf = peersOf;
    this.#ask = ask;
    this.#onChange = onChange;
  }

  get watched(): Iterable<string> {
    return this.#nodeOf.keys();
  }

  get isIdle(): boolean {
    return this.#nodes.size === 0;
  }

  idsOn(node: string): Iterable<string> {
    return this.#nodes.get(node)?.endpoints.keys() ?? [];
  }

  /** `isSignOfLife`: its receipt has just arrived, so its node counts as heard until the first ping says otherwise. */
  watch(id: string, endpoint: EndpointRow, isSignOfLife: boolean): void {
    const node = this.#nodes.get(endpoint.node) ?? { endpoints: new Map(), isHeard: undefined, probed: new Map() };
    if (isSignOfLife) node.isHeard ??= true;
    node.endpoints.set(id, endpoint);
    this.#nodes.set(endpoint.node, node);
    this.#nodeOf.set(id, endpoint.node);
  }

  forget(id: string): void {
    const name = this.#nodeOf.get(id) ?? "";
    const node = this.#nodes.get(name);
    this.#nodeOf.delete(id);
    node?.endpoints.delete(id);
    node?.probed.delete(id);
    if (node?.endpoints.size === 0) this.#nodes.delete(name);
  }

  /** Undefined: nobody can tell. */
  isAlive(id: string): boolean | undefined {
    const node = this.#nodes.get(this.#nodeOf.get(id) ?? "");
    return node?.isHeard === true || node?.probed.get(id)?.isReached;
  }

  /** Asks the agents for a sign of life, and has witnesses connect to the instances of those that give none. Rounds may overlap. */
  async round(): Promise<void> {
    const round = ++this.#round;
    const asked = [...this.#nodes];
    const replies = await this.#ping([...this.#nodes.keys(), ...this.#idleWitnesses()]);
    // An agent that answers with a fault is alive, but no witness.
    const heard = new Set(replies.map(({ name }) => name));
    const witnesses = replies.flatMap(({ name, fault }) => (fault === undefined ? name : []));
    const suspects: Suspect[] = [];
    for (const [name, node] of asked) {
      const isHeard = heard.has(name);
      const wasHeard = node.isHeard;
      node.isHeard = isHeard;
      if (isHeard) node.probed.clear();
      if (isHeard && wasHeard === true) continue;
      for (const [id, endpoint] of node.endpoints) {
        if (isHeard !== wasHeard) this.#onChange(id);
        const target = isHeard ? undefined : targetOf(endpoint);
        if (target !== undefined) suspects.push({ id, node, pool: endpoint.pool, target });
      }
    }
    // A peer may have been asked nothing, since it has no endpoint.
    if (suspects.length === 0 || (witnesses.length === 0 && suspects.every(({ target }) => !("peer" in target)))) return;
    const spared = this.#spared(suspects);
    const again = this.#askAgain(asked.flatMap(([name]) => (heard.has(name) ? [] : name)));
    await Promise.all(
      planBatches(suspects).map((batch, at) =>
        this.#probe(batch, this.#chooseWitnesses(witnesses, batch, round + at), { round, spared, again }),
      ),
    );
  }

  /** While the witnesses try, an agent that was only slow has a second chance. */
  async #askAgain(names: readonly string[]): Promise<void> {
    for (const { name } of await this.#ping(names)) {
      const node = this.#nodes.get(name);
      if (node === undefined || node.isHeard === true) continue;
      node.isHeard = true;
      node.probed.clear();
      for (const id of node.endpoints.keys()) this.#onChange(id);
    }
  }

  #ping(names: readonly string[]): Promise<readonly Reply[]> {
    return this.#ask({ names, topic: probeTopic, body: { targets: [] } satisfies Probe, withinMs: pingMs });
  }

  /** The instances that a failed probe must not unlist: those in a largely silent pool whose workload has no instance on a node that answers. */
  #spared(suspects: readonly Suspect[]): ReadonlySet<string> {
    const pools = Map.groupBy(this.#nodes.values(), ({ endpoints }) => endpoints.values().next().value?.pool);
    const doubted = new Set<string | undefined>();
    for (const [pool, nodes] of pools) {
      const silent = nodes.filter(({ isHeard }) => isHeard === false).length;
      if (silent > Math.max(silentMax.count, silentMax.share * nodes.length)) doubted.add(pool);
    }
    if (doubted.size === 0) return new Set();
    const heard = [...this.#nodes.values()].filter(({ isHeard }) => isHeard);
    const served = new Set(heard.flatMap(({ endpoints }) => Array.from(endpoints.keys(), workloadOf)));
    return new Set(suspects.flatMap(({ id, pool }) => (doubted.has(pool) && !served.has(workloadOf(id)) ? id : [])));
  }

  async #probe(batch: readonly Suspect[], names: readonly string[], { round, spared, again }: Round): Promise<void> {
    if (names.length === 0) return;
    const body: Probe = { targets: batch.map(({ target }) => target) };
    const [replies] = await Promise.all([this.#ask({ names, topic: probeTopic, body, withinMs: probeMs }), again]);
    for (const [at, { id, node }] of batch.entries()) {
      const verdicts = new Set(replies.map((reply) => (reply.body as Partial<ProbeAnswer> | null | undefined)?.reached?.[at]));
      const before = node.probed.get(id);
      const hasVerdict = verdicts.has(true) || verdicts.has(false);
      const isOutdated = node.isHeard || !node.endpoints.has(id) || (before?.round ?? 0) > round;
      if (!hasVerdict || isOutdated) continue;
      // One witness that connects is enough. Of a spared instance that none reaches, nobody can tell.
      const isReached = verdicts.has(true) || (spared.has(id) ? undefined : false);
      node.probed.set(id, { isReached, round });
      if (before?.isReached !== isReached) this.#onChange(id);
    }
  }

  /**
   * Nodes of the same pool first: they are the likeliest to have a route. `turn` rotates the choice from batch to batch and round to round.
   */
  #chooseWitnesses(witnesses: readonly string[], [first]: readonly Suspect[], turn: number): readonly string[] {
    if (first !== undefined && "peer" in first.target) return this.#choosePeers(witnesses, first.target.peer, turn);
    const start = (turn * witnessesAsked) % witnesses.length;
    const turned = [...witnesses.slice(start), ...witnesses.slice(0, start)];
    const near = turned.filter((name) => this.pools.get(name) === first?.pool).slice(0, witnessesAsked);
    return [...new Set([...near, ...turned.slice(0, witnessesAsked)])].slice(0, witnessesAsked);
  }

  /** Only a node's peers have a tunnel to it. Those that have just answered come first. */
  #choosePeers(witnesses: readonly string[], node: string, turn: number): readonly string[] {
    const peers = this.#peersOf(node).filter((name) => this.pools.has(name) && this.#nodes.get(name)?.isHeard !== false);
    const start = (turn * witnessesAsked) % Math.max(1, peers.length);
    const turned = [...peers.slice(start), ...peers.slice(0, start)];
    const heard = new Set(witnesses);
    return [...new Set([...turned.filter((name) => heard.has(name)), ...turned])].slice(0, witnessesAsked);
  }

  /** Nodes without endpoints that could be witnesses. */
  #idleWitnesses(): readonly string[] {
    const idle = [...this.pools].filter(([name]) => !this.#nodes.has(name));
    return [...Map.groupBy(idle, ([, pool]) => pool).values()].flatMap((pool) =>
      pool.slice(0, idleWitnessesOfPool).map(([name]) => name),
    );
  }
}

/** The first TCP port, unless that is closed to witnesses. */
function targetOf({ node, host, address, ports, isPrivate }: EndpointRow): ProbeTarget | undefined {
  if (isPrivate === true || host === address) return { peer: node };
  const port = ports.find(({ protocol }) => protocol !== "udp")?.port;
  return port === undefined ? undefined : { host, port };
}

/** Splits the suspects into batches of one pool each, or of one peer. Those that do not fit come first in the next round. */
function planBatches(suspects: readonly Suspect[]): readonly (readonly Suspect[])[] {
  const lastRound = ({ id, node }: Suspect): number => node.probed.get(id)?.round ?? 0;
  const batches = new Array<Suspect[]>();
  const filling = new Map<string, Suspect[]>();
  for (const suspect of suspects.toSorted((a, b) => lastRound(a) - lastRound(b))) {
    const key = "peer" in suspect.target ? `peer ${suspect.target.peer}` : suspect.pool;
    let batch = filling.get(key);
    if (batch === undefined || batch.length === probeTargetsMax) {
      if (batches.length === questionsMax) continue;
      filling.set(key, (batch = []));
      batches.push(batch);
    }
    batch.push(suspect);
  }
  return batches;
}
