/** Injects faults into the members and their network. Each kind of fault has its own random stream, and the plan sets its rate. */
import type { Cluster } from "../cluster/cluster.ts";
import type { Running, SimNode } from "../cluster/node.ts";
import { DiskFaultInjector } from "./disks.ts";
import { MemberFaultInjector } from "./members.ts";
import type { Stream } from "../world/stream.ts";

/** The time between two draws of faults. */
const stepMs = ({ plan }: Cluster): number =>
  ["fences", "rollouts", "migrations", "flips", "network"].includes(plan.profile) || plan.outages !== undefined ? 500 : 50;

export class FaultInjector {
  readonly #ownCounts = { crashes: 0, pauses: 0, partitions: 0, resets: 0, snapshotCrashes: 0, steps: 0 };
  readonly #disks: DiskFaultInjector;
  readonly #members: MemberFaultInjector;
  readonly #cluster: Cluster;
  #stopped = false;
  /** In the profile `overwrites`: the leader that is cut off at the moment. */
  #isolated: SimNode | null = null;
  /** In the profile `pairs`: the node that is cut off together with each leader. */
  #companion: string | null = null;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#disks = new DiskFaultInjector(cluster);
    this.#members = new MemberFaultInjector(cluster);
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#ownCounts, ...this.#disks.counts, ...this.#members.counts };
  }

  start(): void {
    this.#cluster.network.faults = { ...this.#cluster.plan.network };
    this.#cluster.deviceFaults = this.#cluster.plan.device;
    for (const node of this.#cluster.nodes) this.#planSnapshotCrash(node);
    this.#members.begin();
    this.#cluster.onLeads = (node) => this.#atElection(node);
    this.#cluster.onReceived = (node, what) => {
      if (this.#stopped) return;
      if (what === "all") this.#dieOfReceiving(node);
      else this.#disks.rotReceived(node);
    };
    this.#step();
  }

  /** No new fault from now on; those in force stay. */
  stop(): void {
    this.#stopped = true;
    for (const node of this.#cluster.nodes) node.spare();
  }

  #step(): void {
    if (this.#stopped) return;
    const { plan, nodes, world } = this.#cluster;
    this.#ownCounts.steps += 1;
    for (const node of nodes) {
      if (this.#happens("crash", plan.crashesPerS)) this.#crash(node);
      if (this.#happens("restart", plan.restartsPerS)) this.#restart(node);
      if (this.#happens("pause", plan.pausesPerS)) this.#pause(node);
      if (this.#happens("rot", plan.rotPerS)) this.#disks.rot(node);
      if (this.#happens("old disk", plan.oldDisksPerS)) this.#disks.putBack(node);
      if (this.#happens("full disk", plan.fullDisksPerS)) this.#disks.fill(node);
      if (this.#happens("wall clock", plan.wallStepMs / 50_000)) {
        node.stepClock(this.#cluster.stream("wall clock").between(-1, 1) * plan.wallStepMs);
      }
    }
    if (this.#happens("partition", plan.partitionsPerS)) this.#partition();
    if (this.#happens("reset", plan.resetsPerS)) this.#reset();
    if (this.#happens("heal", plan.healsPerS)) this.#heal();
    if (this.#happens("transfer", plan.transfersPerS)) this.#members.transfer();
    if (this.#happens("growth", plan.growthsPerS)) this.#members.grow();
    if (this.#happens("drain", plan.drainsPerS)) this.#members.drain();
    if (this.#happens("joint", plan.jointsPerS)) this.#members.changeSeveral();
    if (this.#happens("leave", plan.leavesPerS)) this.#members.leave();
    if (this.#happens("change", plan.changesPerS)) this.#members.change();
    world.after(stepMs(this.#cluster), null, "mischief", () => this.#step());
  }

  /** Draws whether a fault that happens `perS` times a second happens in this step. */
  #happens(kind: string, perS: number): boolean {
    return this.#cluster.stream(`faults/${kind}`).chance((perS * stepMs(this.#cluster)) / 1000);
  }

  /** Wipes the node, or kills it at one of its next writes, or kills it now. The last may keep an image of its disk for a later rollback. */
  #crash(node: SimNode): void {
    if (node.process === null) return;
    if (this.#disks.wipes(node)) return;
    this.#ownCounts.crashes += 1;
    const at = this.#cluster.stream("faults/crash point");
    if (at.chance(0.6)) node.crashAtWrite(1 + at.below(8));
    else if (node.image === null || at.chance(0.2)) node.crashAndImage("is killed");
    else node.crash("is killed");
  }

  #restart(node: SimNode): void {
    const { member, process } = node;
    if (process !== null || node.gone || !node.isOn) return;
    if (member === null) return this.#members.comeBack(node);
    node.start();
    this.#planSnapshotCrash(node);
  }

  /** Snapshot writes are too rare for random crashes to hit, so some processes are set to crash during one. */
  #planSnapshotCrash(node: SimNode): void {
    const chance = this.#cluster.stream("faults/snapshot crash");
    if (this.#cluster.plan.crashesPerS === 0 || !chance.chance(0.4)) return;
    node.crashAtSnapshot(1 + chance.below(16), () => (this.#ownCounts.snapshotCrashes += 1));
  }

  /** Sometimes crashes a node while it resets its log to a snapshot that it has received. */
  #dieOfReceiving(node: SimNode): void {
    const chance = this.#cluster.stream("faults/crash after a snapshot");
    if (this.#cluster.plan.crashesPerS === 0 || !chance.chance(0.15)) return;
    this.#ownCounts.snapshotCrashes += 1;
    node.crashAtWrite(1 + chance.below(4));
  }

  #pause(node: SimNode): void {
    const { process } = node;
    if (process === null || process.paused) return;
    const { plan, world } = this.#cluster;
    const electionMs = plan.tickMs * plan.electionTicks;
    // From a tenth of an election timeout to twenty of them, spread evenly on a logarithmic scale.
    const ms = electionMs * 0.1 * 200 ** this.#cluster.stream("faults/pause").next();
    this.#ownCounts.pauses += 1;
    world.record(node.name, `is stopped for ${ms.toFixed(0)} ms`);
    process.paused = true;
    world.after(ms, null, "goes on", () => {
      // Once the faults have stopped, a paused process stays paused until all nodes are brought back.
      if (!this.#stopped && process.alive && process.paused) world.resume(process);
    });
  }

  /** Heals the network. A leader that was cut off now has entries to truncate, and sometimes it crashes during that. */
  #heal(): void {
    const { network, plan } = this.#cluster;
    network.heal();
    const node = this.#isolated;
    this.#isolated = null;
    const chance = this.#cluster.stream("faults/crash point");
    if (node === null || plan.crashesPerS === 0 || !chance.chance(0.5)) return;
    this.#ownCounts.crashes += 1;
    node.crashAtWrite(1 + chance.below(6));
  }

  /** Resets the connections between two running members, so that each takes the other for gone. Usually one is the leader. */
  #reset(): void {
    const { network, nodes, world } = this.#cluster;
    const chance = this.#cluster.stream("faults/reset");
    const running = nodes.filter(({ running: one }) => one !== null);
    if (running.length < 2) return;
    const leader = running.find(({ name }) => name === this.#cluster.leader()?.node.name);
    const one = leader !== undefined && chance.chance(0.7) ? leader : chance.pick(running);
    const other = chance.pick(running.filter((node) => node !== one));
    const ms = chance.around(500);
    this.#ownCounts.resets += 1;
    world.record("network", `${one.name} and ${other.name} are reset and refused each other for ${ms.toFixed(0)} ms`);
    network.reset((one.running as Running).endpoint, (other.running as Running).endpoint);
    world.after(ms, null, "mend", () => {
      if (!this.#stopped) network.reconnect(one.name, other.name);
    });
  }

  /** In the profiles `pairs` and `changes`, a new leader is cut off or asked for a membership change right after its election. */
  #atElection(node: SimNode): void {
    const { plan, world } = this.#cluster;
    if (plan.pairs > 0) this.#pairUp(node);
    if (plan.changesInARow === 0) return;
    const ms = this.#cluster.stream("faults/change at election").around(2 * plan.network.meanMs);
    world.after(ms, null, "change", () => {
      const leader = this.#cluster.leader();
      if (!this.#stopped && leader?.node === node) this.#members.hurry(leader);
    });
  }

  /** Cuts a new leader and its companion off from the others, while the leader's first messages are under way. */
  #pairUp(leader: SimNode): void {
    const { network, world, plan } = this.#cluster;
    const chance = this.#cluster.stream("faults/pair");
    const side = this.#pairOf(leader.name);
    if (this.#stopped || !chance.chance(plan.pairs)) return;
    world.after(chance.around(2 * plan.network.meanMs), null, "pair", () => {
      if (this.#stopped) return;
      network.heal();
      this.#cutOff(side, { oneWay: false, bridge: "" });
      // The companion's log will be truncated later. Sometimes it crashes at one of its next writes.
      const companion = this.#cluster.nodes.find(({ name }) => name === side[1]);
      if (plan.crashesPerS === 0 || companion === undefined || !chance.chance(0.15)) return;
      this.#ownCounts.crashes += 1;
      companion.crashAtWrite(1 + chance.below(8));
    });
  }

  /** The leader and its companion. A node with a slow disk is preferred, because its writes outlast a leader's term. */
  #pairOf(leader: string): string[] {
    const { nodes } = this.#cluster;
    const chance = this.#cluster.stream("faults/pair");
    const names = nodes.map(({ name }) => name);
    const slow = nodes.filter((node) => node.isSlow).map(({ name }) => name);
    this.#companion ??= chance.pick(slow.length > 0 && chance.chance(0.7) ? slow : names);
    return [leader, this.#companion === leader ? chance.pick(names.filter((name) => name !== leader)) : this.#companion];
  }

  /** Replaces all cuts by a new partition. In a run whose profile favours one shape of partition, most have that shape. */
  #partition(): void {
    const { network, nodes, plan } = this.#cluster;
    const chance = this.#cluster.stream("faults/partition");
    network.heal();
    const names = nodes.map(({ name }) => name);
    const leader = this.#cluster.leader()?.node.name;
    const kind = chance.next();
    const favoured = chance.chance(0.7) ? plan.profile : "none";
    let side = names.filter(() => chance.chance(0.5));
    if (favoured === "elections") side = pickHalf(names, chance);
    else if (favoured === "overwrites" && leader !== undefined) side = [leader];
    else if (favoured === "pairs" && leader !== undefined) side = this.#pairOf(leader);
    else if (kind < 0.3) side = [chance.pick(names)];
    else if (kind < 0.6 && leader !== undefined) side = [leader];
    const bridge = chance.chance(0.15) && favoured === "none" ? chance.pick(names) : "";
    const oneWay = chance.chance(0.5) && favoured === "none";
    this.#isolated = favoured === "overwrites" ? (nodes.find(({ name }) => name === side[0]) ?? null) : null;
    this.#cutOff(side, { oneWay, bridge });
  }

  /** Cuts `side` off from the other nodes. With `oneWay` it still hears them. The node `bridge` keeps all its links; "" names none. */
  #cutOff(side: readonly string[], { oneWay, bridge }: { readonly oneWay: boolean; readonly bridge: string }): void {
    const { network, nodes, world } = this.#cluster;
    for (const from of side) {
      for (const { name: to } of nodes) {
        if (side.includes(to) || from === bridge || to === bridge) continue;
        network.cut(from, to);
        if (!oneWay) network.cut(to, from);
      }
    }
    this.#ownCounts.partitions += 1;
    const joined = bridge === "" ? "" : `, ${bridge} sees both`;
    world.record("network", `${side.join() || "nobody"} ${oneWay ? "is not heard by" : "is cut off from"} the others${joined}`);
  }
}

/** Half of the names, any half. */
const pickHalf = (names: readonly string[], chance: Stream): string[] =>
  names
    .map((name) => ({ name, place: chance.next() }))
    .toSorted((a, b) => a.place - b.place)
    .slice(0, Math.floor(names.length / 2))
    .map(({ name }) => name);
