/** The workloads of a run: puts machines, operator, rules and the faults of auctions together, and leads through the checks at the end. */
import { StopWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import type { SimHost, HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import { reboot } from "../cluster/agents/faults.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { SimNode } from "../../cluster/node.ts";
import type { AgentsPlan } from "../../plan/agents.ts";
import type { WorkloadsPlan } from "../../plan/workloads.ts";
import { LogRules, type WorkEvent } from "./log-rules.ts";
import { Machine, type Equip } from "./machine.ts";
import { giveUp, operate, purge } from "./operator.ts";
import { isBetweenRuns, Outcome } from "./outcome.ts";
import { ProgramRules } from "./program-rules.ts";

/** More than two retries of a waiting workload. */
const idleMs = 35_000;

export class Workloads {
  readonly scene: Scene;
  readonly #plan: WorkloadsPlan;
  readonly machines: Machine[] = [];
  readonly #logRules: LogRules;
  readonly #programRules: ProgramRules;
  #lastWrite = { at: 0, what: "" };

  constructor(cluster: Cluster, agentsPlan: AgentsPlan, plan: WorkloadsPlan) {
    this.scene = new Scene(cluster, agentsPlan);
    this.#plan = plan;
    this.#logRules = new LogRules(this.scene);
    this.#programRules = new ProgramRules(this.scene, this.machines);
  }

  get counts(): Readonly<Record<string, number>> {
    return this.scene.counts;
  }

  machineOf(simHost: SimHost): Machine {
    const machine = this.machines.find((each) => each.simHost === simHost) ?? new Machine(this.scene, simHost);
    if (!this.machines.includes(machine)) this.machines.push(machine);
    return machine;
  }

  readonly workOf = (simHost: SimHost, host: WorkHost, equip?: Equip): HostWork => {
    const machine = this.machineOf(simHost);
    return machine.supervise(
      host,
      (task) => this.scene.cluster.observe(() => this.#programRules.beforeStart(machine, task)),
      equip,
    );
  };

  start(): void {
    const { cluster } = this.scene;
    const { askAgents } = cluster;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      const ours = events.filter(({ type }) => /^(Workload|Auction|Placement|Volume(?!Migration))/.test(type));
      cluster.observe(() => this.#committed(ours as WorkEvent[], index));
    };
    cluster.askAgents = (parts, question) => askAgents(parts, question).finally(this.#strikeLeader(parts.node));
    if (!["deployments", "outages", "migrations", "replication", "network"].includes(cluster.plan.profile))
      operate(this.scene, this.#plan);
  }

  /** `must` lets time pass until the list is empty. The agents have settled. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { cluster, rows, counts } = this.scene;
    const outcome = (): Outcome => new Outcome(rows, this.machines);
    const schedules = () =>
      [...rows.all(workloads)].filter(({ row }) => row.wanted === "running" && row.spec.schedule !== undefined);
    const runs = counts["WorkloadRunDue"];
    await must("all that fits runs, and nothing else", () => {
      for (const { id, row } of this.scene.agentRows)
        if (!row.left && !this.machines.some(({ simHost }) => !simHost.retired && simHost.key === row.key))
          cluster.order(giveUp(id));
      const resting = schedules().filter(({ row }) => isBetweenRuns(row) && counts["WorkloadRunDue"] === runs);
      return [...outcome().gaps(), ...resting.map(({ id }) => `${id} does not come due`)];
    });
    if (["fences", "deployments", "outages", "rollouts", "flips", "network"].includes(cluster.plan.profile)) return;
    await must("an idle cluster writes nothing", () => {
      for (const { id } of schedules()) cluster.order(StopWorkload.of(id, {}));
      return cluster.world.now < this.#lastWrite.at + idleMs ? [this.#lastWrite.what] : outcome().gaps();
    });
    if (rows.count(auctions) > 0) this.scene.count("idleWhileWaiting");
    await must("no reservation is leaked", () => {
      for (const { id, row } of rows.all(workloads)) if (row.wanted !== "purged") cluster.order(purge(id));
      return outcome().leftovers();
    });
  }

  #committed(events: readonly WorkEvent[], index: number): void {
    const { world } = this.scene.cluster;
    for (const event of events) {
      this.#lastWrite = { at: world.now, what: `${index} ${event.type} ${event.id} ${describeEvent(event)}` };
      world.record("log", this.#lastWrite.what);
      this.scene.count(event.type);
      this.#programRules.committed(event);
      if (event.type === "PlacementMade") this.#strikeWinner(event.node);
    }
    this.#programRules.checkLeases();
    this.#logRules.committed(index, events);
  }

  #strikeWinner(node: string): void {
    const draw = this.scene.cluster.stream("workloads/winners");
    const winner = this.machines.find(
      ({ simHost }) => simHost.name === node && !simHost.spared && simHost.process?.paused === false,
    );
    if (winner === undefined || !this.scene.hasFaults || !draw.chance(this.#plan.deadWinners)) return;
    this.scene.count("deadWinners");
    reboot(this.scene, winner.simHost, draw);
  }

  /**
   * Sometimes kills or freezes the leader while it collects bids. A frozen one wakes up deposed, still holding bids. Returns a canceller,
   * which is called when the bidding ends.
   */
  #strikeLeader(node: SimNode): () => void {
    const scene = this.scene;
    const { process } = node;
    const { world } = scene.cluster;
    const draw = scene.cluster.stream("workloads/leaders");
    return world.after(draw.around(2), null, "auction", () => {
      if (
        process?.alive !== true ||
        process.paused ||
        scene.plan.calm ||
        !scene.hasFaults ||
        !draw.chance(this.#plan.leaderFaults)
      )
        return;
      const fate = draw.pick(["killed", "frozen"]);
      scene.count(`leaders.${fate}`);
      if (fate === "killed") return node.crash("is killed in an auction");
      world.record(node.name, "freezes in an auction");
      process.paused = true;
      scene.beforeEnd(draw.between(2_000, 6_000), () => world.resume(process));
    });
  }
}

function describeEvent(event: WorkEvent): string {
  if ("others" in event) return event.others.map(({ reason, nodes }) => `${reason}:${nodes}`).join();
  if ("spec" in event) return `${event.spec.replicas} × ${event.spec.template.resources.memoryBytes / 2 ** 30} GiB`;
  if ("state" in event) return `${event.state.phase} ${event.state.message}`;
  if ("reason" in event) return `${event.reason} ${event.by ?? ""}`;
  return "node" in event ? event.node : "";
}
