/**
 * One simulation run of a cluster, drawn from a seed. First everything that may go wrong goes wrong while clients work (safety).
 * Then the faults end for a part of the nodes that holds a quorum, the others freeze, and that part must work again within
 * a bounded time (liveness). Then all come back, must agree, and the clients' histories are evaluated.
 */
import { members } from "@aether/core/internal/cluster/member/state";
import type { NodeId } from "@aether/raft/internal/types";
import { firstEntry } from "@aether/store/internal/log/start";
import { formatWorld } from "./checks/restores.ts";
import { hold, Violation } from "./checks/violation.ts";
import { checkHistories } from "./profiles/cluster/load/check-histories.ts";
import { checkPast } from "./checks/reading-back.ts";
import { checkDurableState } from "./cluster/durable-state-check.ts";
import { Watcher } from "./checks/watching.ts";
import { Cluster } from "./cluster/cluster.ts";
import { checkControllers } from "./cluster/controller-checks.ts";
import { initialise, insist, joinCluster } from "./cluster/newcomers.ts";
import { addressOf, clusterId } from "./world/names.ts";
import { describeNodes } from "./cluster/state-text.ts";
import type { SimNode } from "./cluster/node.ts";
import { Client } from "./profiles/cluster/load/client.ts";
import { Backups } from "./profiles/cluster/load/backups.ts";
import { Restorer } from "./profiles/cluster/load/restorer.ts";
import { FaultInjector } from "./faults/injector.ts";
import { concludeDomains, makeDomains, type Domains } from "./domains.ts";
import { calm } from "./net/network.ts";
import { LastDisk } from "./profiles/cluster/recovery/last-disk.ts";
import { prefixed, sumCounts } from "./counts.ts";
import { RollingUpgrade } from "./profiles/cluster/upgrade/rolling-upgrade.ts";
import { RehearsedLoss } from "./profiles/rehearsal/rehearsal.ts";
import { every } from "./world/every.ts";
import { drawPlan, type RunOptions, type Plan } from "./plan/plan.ts";
import type { RunReport } from "./run-report.ts";
import { Failover } from "./profiles/failover/failover.ts";
import { StandbyFailover } from "./profiles/failover/standby-failover.ts";
import { StandbyModel } from "./profiles/failover/standby-model.ts";

/** Virtual time that the parts of a run may take, in milliseconds. */
const limits = {
  form: 60_000,
  reopen: 30_000,
  elect: 60_000,
  converge: 180_000,
  drain: 30_000,
  answer: 10_000,
  agents: 300_000,
  sweep: 500,
};
const watchers = 2;
/** The time between two checks of the invariants. It grows with the tick, because members need some ticks to react (liveness-check.ts). */
const pollMs = ({ tickMs }: Plan): number => Math.max(25, 2.5 * tickMs);

export async function simulate(options: RunOptions): Promise<RunReport> {
  const simulation = new Simulation(drawPlan(options));
  let violation: RunReport["violation"] = null;
  try {
    await simulation.run();
  } catch (error) {
    const { message, stack } = error as Error;
    const known = error instanceof Violation;
    violation = { rule: known ? error.rule : "the simulator itself", message: known ? message : (stack ?? message) };
    simulation.cluster.world.record("VIOLATION", message.split("\n", 1)[0] ?? "");
  } finally {
    simulation.end();
  }
  const { world, plan } = simulation.cluster;
  const { now: virtualMs, steps, trace, lines: timeline } = world;
  return { seed: options.seed, plan, violation, virtualMs, steps, trace, counts: simulation.counts(), timeline };
}

class Simulation {
  readonly cluster: Cluster;
  readonly #injector: FaultInjector;
  readonly #clients: Client[] = [];
  readonly #restorers: Restorer[] = [];
  readonly #backups: Backups;
  readonly #upgrade: RollingUpgrade | null;
  readonly #domains: Domains;
  readonly #watchers: Watcher[] = [];
  #readmitting = new Set<SimNode>();

  constructor(plan: Plan) {
    this.cluster = new Cluster(plan);
    this.#injector = new FaultInjector(this.cluster);
    this.#backups = new Backups(this.cluster);
    this.#upgrade = plan.upgrade === undefined ? null : new RollingUpgrade(this.cluster, plan.upgrade);
    this.#domains = makeDomains(this.cluster);
  }

  async run(): Promise<void> {
    const { plan, world } = this.cluster;
    await this.#form();
    if (plan.profile === "rehearsals" || plan.profile === "failovers") return this.#rehearse();
    for (let i = 1; i <= plan.clients; i++) this.#clients.push(new Client(this.cluster, i));
    for (let i = 1; i <= plan.restorers; i++) this.#restorers.push(new Restorer(this.cluster, i, this.#backups));
    for (const load of [...this.#clients, ...this.#restorers]) load.start();
    this.#backups.start();
    this.#startWatchers();
    this.#pollInvariants();
    const until = world.now + plan.forMs;
    this.cluster.faultsEndAt = until;
    for (const part of [this.#injector, this.#upgrade, ...Object.values(this.#domains)]) part?.start();
    await this.#pass(until, () => world.now >= until);
    this.#injector.stop();
    if (this.#upgrade !== null) this.#upgrade.resting = true;
    const left = LastDisk.take(this.cluster);
    await this.#recoverCore();
    await this.#agree();
    await this.#readBack();
    await this.#readBackups();
    checkHistories(this.cluster.history, this.#clients, this.#restorers);
    left?.recover();
    if (left !== null) await this.#must("a disk that is left is gone on with", limits.drain, () => left.done);
    const readmitted = every(50, world, () => (this.cluster.nodes.forEach((node) => this.#readmit(node)), true));
    await checkControllers(this.cluster, (rule, met) => this.#must(rule, limits.converge, () => readmitted() && met()));
    this.cluster.sweeps.force(this.cluster.leader()?.store);
    const sweptAt = world.now + limits.sweep;
    await this.#pass(sweptAt, () => world.now >= sweptAt);
    if (this.#upgrade !== null) await this.#refuseLatecomer(this.#upgrade);
  }

  /** Every process ends, so that nothing of this run leaks into the next. */
  end(): void {
    for (const { process } of this.cluster.nodes) process?.die();
  }

  counts(): Record<string, number> {
    const { history, network, counts } = this.cluster;
    return prefixed({
      history: { ...history.counts, ...history.restores.counts, top: history.top },
      faults: this.#injector.counts,
      network: network.counts,
      disk: counts,
      clients: sumCounts(this.#clients.map((client) => client.counts)),
      restorers: sumCounts(this.#restorers.map((restorer) => restorer.counts)),
      backups: this.#backups.counts,
      cloud: this.cluster.cloud.counts,
      watch: sumCounts(this.#watchers.map((watcher) => watcher.counts)),
      ...Object.fromEntries(Object.entries(this.#domains).map(([name, part]) => [name, part?.counts])),
      upgrade: this.#upgrade?.counts,
    });
  }

  /** Lets virtual time pass until `met`. False when the deadline came first. Rejects with the first violation. */
  async #pass(deadline: number, met: () => boolean): Promise<boolean> {
    const { cluster } = this;
    return cluster.world.run(deadline, met, () => {
      if (cluster.violation !== null) throw cluster.violation;
    });
  }

  /** Lets time pass until `met`. If that takes longer than `limitMs`, `rule` is violated, and `state` says what was there instead. */
  async #must(rule: string, limitMs: number, met: () => boolean, state = () => describeNodes(this.cluster.nodes)): Promise<void> {
    if (await this.#pass(this.cluster.world.now + limitMs, met)) return;
    throw new Violation(rule, `not within ${limitMs} ms: ${state()}`);
  }

  /** Such a run has one loss as its only fault, so it has none of the other phases. */
  async #rehearse(): Promise<void> {
    const { agents, workloads, replicas } = this.#domains;
    const { world } = this.cluster;
    const pass = (ms: number): Promise<boolean> => {
      const until = world.now + ms;
      world.after(ms, null, "rehearsal", () => undefined);
      return this.#pass(until, () => world.now >= until);
    };
    agents?.start();
    replicas?.start();
    if (workloads === undefined) return;
    if (replicas instanceof StandbyModel) return new StandbyFailover(workloads, replicas, pass).run();
    await (replicas === undefined ? new RehearsedLoss(workloads, pass).run() : new Failover(workloads, replicas).run(pass));
  }

  async #form(): Promise<void> {
    const { cluster } = this;
    const { plan } = this.cluster;
    const ids = Array.from({ length: plan.members }, (_, i): NodeId => i + 1);
    const peerAddresses = ids.map((member) => ({ name: `n${member}`, member, address: addressOf(`n${member}`) }));
    let formatted = 0;
    for (const id of ids) {
      cluster
        .add()
        .format(id, ids, peerAddresses)
        .then(
          () => {
            cluster.history.holds(id, firstEntry(ids), 0);
            formatted += 1;
          },
          (error: unknown) => cluster.failed(error),
        );
    }
    await this.#must(
      "formatting ends",
      limits.form,
      () => formatted === ids.length,
      () => `${formatted} of ${ids.length}`,
    );
    for (const node of cluster.nodes) node.start();
    let formed = false;
    initialise(cluster, clusterId, () => (formed = true));
    await this.#must("a cluster forms", limits.form, () => formed);
  }

  /**
   * Starts the watchers, which follow the log as `aether events` would. Each moves to another member when its own ends, and sometimes
   * without cause.
   */
  #startWatchers(): void {
    const { cluster } = this;
    const chance = cluster.stream("watchers");
    for (let i = 0; i < watchers; i++)
      this.#watchers.push(new Watcher(cluster.world, cluster.history, cluster.stream(`watch/${i}`)));
    const poll = (): void => {
      for (const watcher of this.#watchers) {
        const { process, running } = chance.pick(cluster.nodes);
        const moves = !watcher.attached || chance.chance(0.05);
        if (moves && running !== null && process?.paused === false) watcher.attach(running.store, process);
      }
      cluster.world.after(4 * pollMs(cluster.plan), null, "watchers", poll);
    };
    poll();
  }

  /** Checks the members' disks and the answers that members owe, now and regularly from now on. */
  #pollInvariants(): void {
    const { cluster } = this;
    cluster.observe(() => checkDurableState(cluster));
    cluster.observe(() => cluster.checkLiveness());
    cluster.world.after(pollMs(cluster.plan), null, "looks", () => this.#pollInvariants());
  }

  /** Checks liveness. A part of the nodes that holds a quorum (the core) is healed, all others are frozen, and the core has to commit. */
  async #recoverCore(): Promise<void> {
    const { cluster } = this;
    const { nodes, world, network, plan } = cluster;
    // First every node that has a number opens its disk, still cut off, so that it is known who votes.
    for (const one of nodes) for (const other of nodes) network.cut(one.name, other.name);
    cluster.deviceFaults = cluster.calmDevice;
    for (const node of nodes) {
      if (node.process?.paused === true) world.resume(node.process);
      if (node.process === null && node.member !== null) node.start();
    }
    const opened = (): boolean => {
      this.#restart(nodes);
      return nodes.every((node) => node.member === null || node.opened !== null);
    };
    await this.#must("every sound disk opens", limits.reopen, opened);
    const chance = cluster.stream("core");
    const frozen = new Set<SimNode>();
    const shuffled = nodes.map((node) => ({ node, place: chance.next() })).toSorted((a, b) => a.place - b.place);
    for (const { node } of shuffled) {
      if (chance.chance(0.8) && cluster.sparesQuorum(new Set([...frozen, node]))) frozen.add(node);
    }
    let core = nodes.filter((node) => !frozen.has(node));
    world.record("world", `heals ${core.map(({ name }) => name).join()}; the others are still`);
    network.heal();
    network.faults = { ...calm };
    for (const one of core) {
      for (const other of frozen) {
        network.cut(one.name, other.name);
        network.cut(other.name, one.name);
      }
    }
    for (const { process } of frozen) if (process !== null) process.paused = true;
    const thaw = (): void => {
      for (const { process } of frozen) if (process !== null) world.resume(process);
      network.heal();
      frozen.clear();
      core = nodes;
    };
    // A membership change that was under way, or that the leader starts itself, may need frozen nodes for its quorum. Then all are thawed.
    const needsAll = every(200, world, () => frozen.size > 0 && !cluster.sparesQuorum(frozen));
    let committed = false;
    const probe = { type: "SetSetting", id: "probe", value: plan.seed };
    insist(cluster, probe, () => (committed = true));
    await this.#must("a healed quorum works again", limits.elect, () => {
      if (needsAll()) {
        world.record("world", "the membership has changed: all come back");
        thaw();
      }
      this.#restart(core);
      return committed;
    });
    world.record("world", "the healed part has committed");
    thaw();
  }

  /** All come back, join where they lost their number, and show the same world. */
  async #agree(): Promise<void> {
    const { cluster } = this;
    const { nodes } = cluster;
    this.#recall();
    const met = (): boolean => {
      for (const node of nodes) this.#readmit(node);
      return this.#settled();
    };
    await this.#must("all members converge", limits.converge, met);
    const upgrade = this.#upgrade;
    if (upgrade !== null) {
      upgrade.resting = false;
      await this.#must("an upgrade comes to its end", limits.converge, () => met() && upgrade.done);
      upgrade.resting = true;
    }
    const settle = async (rule: string, wrong: () => readonly string[]): Promise<void> => {
      cluster.world.record("world", `waits until: ${rule}`);
      const settled = every(500, cluster.world, () => met() && wrong().length === 0);
      await this.#must(rule, limits.agents, settled, () => wrong().join("; "));
      cluster.sweeps.force(cluster.leader()?.store);
    };
    if (this.#domains.agents !== undefined) {
      // A restore would undo what the last checks order.
      for (const restorer of this.#restorers) restorer.resting = true;
      await this.#must("clients come to an end", limits.drain, () => this.#restorers.every(({ busy }) => !busy));
    }
    await concludeDomains(this.#domains, settle);
    const loads = [...this.#clients, ...this.#restorers];
    for (const load of loads) load.resting = true;
    await this.#must("clients come to an end", limits.drain, () => loads.every(({ busy }) => !busy));
    await this.#must("all members agree", limits.drain, () => {
      // Corruption may be detected at any time, which ends the process.
      for (const node of nodes) this.#readmit(node);
      return this.#equal();
    });
    const { top } = cluster.history;
    const behind = (): string => this.#watchers.map(({ next }) => next).join();
    await this.#must("watchers come to the end", limits.drain, () => this.#watchers.every(({ next }) => next > top), behind);
  }

  /**
   * Puts drained members back on duty, every half second from now on, because a node that is off duty does not rejoin. An operation ends
   * its own drain.
   */
  #recall(): void {
    const { cluster } = this;
    for (const { id, row } of cluster.leader()?.store.world.all(members) ?? []) {
      const isDrained = row.duty === "draining" || row.duty === "decommissioned";
      if (isDrained && !row.reason.startsWith("operation ")) cluster.order({ type: "UndrainNode", id });
    }
    cluster.world.after(500, null, "recall", () => this.#recall());
  }

  /**
   * Starts those nodes that have a number and no process. A write that failed before the faults ended may end its process only later, at
   * the next write.
   */
  #restart(nodes: readonly SimNode[]): void {
    for (const node of nodes) if (node.process === null && node.member !== null && !node.gone) node.start();
  }

  /** Brings a node without a process back: starts it, or has it ask to join if it has lost its number. */
  #readmit(node: SimNode): void {
    if (node.process !== null || node.gone || this.#readmitting.has(node)) return;
    if (node.member !== null) return node.start();
    this.#readmitting.add(node);
    joinCluster(this.cluster, node, () => this.#readmitting.delete(node));
  }

  /** Whether every remaining node runs and is a voter, and the membership has no other members. */
  #settled(): boolean {
    const leader = this.cluster.leader();
    if (leader === undefined) return false;
    const { voters, outgoing, learners } = leader.store.membership;
    const staying = this.cluster.nodes.filter(({ gone }) => !gone);
    const ids = staying.map(({ member, running }) => (running === null ? 0 : (member ?? 0)));
    if (outgoing.length > 0 || learners.length > 0 || voters.length !== ids.length) return false;
    return ids.every((id) => voters.includes(id));
  }

  /**
   * Whether all remaining nodes have applied the whole log. If so, it also checks their states against the history, and throws when one
   * differs.
   */
  #equal(): boolean {
    const tops = this.cluster.nodes.filter(({ gone }) => !gone).map(({ running }) => running?.store.applied ?? 0);
    if (tops.some((top) => top !== this.cluster.history.top)) return false;
    const { history } = this.cluster;
    const rows = formatWorld(history.restores.world);
    for (const { member, running } of this.cluster.nodes) {
      if (running === null || member === null) continue;
      const { store } = running;
      history.digest(member, store.applied, store.stateDigest().digest);
      const differs = (): string => `member ${member} at ${store.applied}`;
      hold(store.applied !== history.top || formatWorld(store.world) === rows, "rows are what the log makes of them", differs);
    }
    return true;
  }

  /** Checks that no command is left unanswered, and that each member reads the same past from its log. */
  async #readBack(): Promise<void> {
    const { cluster } = this;
    const overdue = cluster.overdue(limits.answer);
    if (overdue.length > 0) throw new Violation("every submission is answered", overdue.join("; "));
    let read = 0;
    // One whose rows rotted may have ended since all agreed.
    const telling = cluster.nodes.filter(({ gone, running }) => !gone && running !== null);
    for (const node of telling) {
      const { member, running, rotten, stateRotten } = node;
      if (running === null || member === null) continue;
      checkPast(cluster.history, member, running.store, running.storage.view)
        .catch((error: Error) => {
          // Reading may uncover injected corruption, which is no violation: a corrupt log throws, and corrupt rows end the process.
          const found = (rotten === member && error.name === "LogDamaged") || (stateRotten && node.running !== running);
          if (!found) cluster.failed(error);
        })
        .finally(() => (read += 1));
    }
    const all = (): boolean => read === telling.length;
    await this.#must("all members tell their past", limits.drain, all);
  }

  async #readBackups(): Promise<void> {
    const { cluster } = this;
    let read = false;
    const here = cluster.nodes.filter(({ gone, process }) => !gone && process !== null);
    this.#backups.check(here).then(
      () => (read = true),
      (error: unknown) => cluster.failed(error),
    );
    await this.#must("backups are read to their end", limits.drain, () => read);
  }

  /** Checks that a node with the old build is refused once the feature level has risen. */
  async #refuseLatecomer(upgrade: RollingUpgrade): Promise<void> {
    const latecomer = upgrade.addLatecomer();
    if (latecomer === undefined) return;
    await this.#must("a build below the cluster's level is refused", limits.elect, () => {
      for (const node of this.cluster.nodes) this.#readmit(node);
      return upgrade.greetings.refused.has(latecomer.name);
    });
  }
}
