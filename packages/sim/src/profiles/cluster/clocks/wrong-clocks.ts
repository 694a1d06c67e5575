/** Sets members' wall clocks wrong, and checks the times that entries get (docs/internals/testing/simulator.md). */
import { RepairLogTime } from "@aether/core/internal/cluster/cluster/commands";
import { byName } from "@aether/core/internal/kernel/world";
import { hold } from "../../../checks/violation.ts";
import type { Cluster } from "../../../cluster/cluster.ts";
import type { SimNode } from "../../../cluster/node.ts";
import type { ClocksPlan } from "../../../plan/clocks.ts";
import { clusterName } from "../../../world/names.ts";
import { trueTime } from "../../../world/process-clock.ts";

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;
/** A comparison of clocks errs by up to a second, and the errors of several may add up. Every wrong clock is off by far more. */
const slackMs = 10_000;
/** The shares of the faults' time after which all clocks go ahead, and are corrected. */
const misdated = { from: 0.5, until: 0.75 };

export class WrongClocks {
  readonly counts = { set: 0, misdatedEntries: 0, repairs: 0 };
  readonly #cluster: Cluster;
  readonly #plan: ClocksPlan;
  readonly #offsets = new Map<SimNode, number>();
  #phase: "one wrong" | "all wrong" | "corrected" = "one wrong";

  constructor(cluster: Cluster, plan: ClocksPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    cluster.history.onEntry = (events) => {
      if (events.some(({ type }) => type === "LogTimeRewound")) this.counts.repairs += 1;
      this.#checkEntry();
    };
  }

  start(): void {
    const { world, plan } = this.#cluster;
    if (this.#plan.wrongPerS > 0) this.#setOneWrong();
    if (!this.#plan.misdates) return;
    world.after(plan.forMs * misdated.from, null, "all clocks ahead", () => {
      this.#phase = "all wrong";
      this.#setClocks(() => yearMs);
    });
    world.after(plan.forMs * misdated.until, null, "all clocks right", () => {
      this.#phase = "corrected";
      this.#setClocks(() => 0);
      this.#repairUnderFaults();
    });
  }

  async conclude(settle: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    await settle("a repair leaves no row in the future", () => {
      const ahead = this.#rowsAhead();
      if (ahead.length > 0) this.#repair();
      return ahead;
    });
  }

  #checkEntry(): void {
    const { history, world } = this.#cluster;
    const { index = 0, at = 0 } = history.entries.at(-1)?.context ?? {};
    const aheadMs = at - trueTime(world);
    if (aheadMs > slackMs) this.counts.misdatedEntries += 1;
    const why = (): string => `entry ${index} is ${Math.round(aheadMs / hourMs)} h ahead`;
    hold(this.#phase !== "one wrong" || aheadMs <= slackMs, "one wrong clock dates no entry", why);
  }

  /** The clock is off by an hour to a year, mostly ahead. It stays so when the faults end. */
  #setOneWrong(): void {
    const { world, nodes, faultsEndAt } = this.#cluster;
    if (this.#phase !== "one wrong" || world.now >= faultsEndAt) return;
    const chance = this.#cluster.stream("faults/wrong clock");
    const wrong = chance.pick(nodes);
    const offsetMs = Math.round(chance.between(hourMs, yearMs)) * (chance.chance(0.75) ? 1 : -1);
    this.#setClocks((node) => (node === wrong ? offsetMs : 0));
    if (this.#cluster.plan.crashesPerS > 0 && chance.chance(0.7)) this.#rebootBesideBareQuorum(wrong);
    world.after(chance.around(1_000 / this.#plan.wrongPerS), null, "wrong clock", () => this.#setOneWrong());
  }

  /** The member boots with its wrong clock while so many are down that it completes the quorum. Then no majority of the clocks agrees. */
  #rebootBesideBareQuorum(wrong: SimNode): void {
    const { nodes } = this.#cluster;
    const others = nodes.filter((node) => node !== wrong && node.process !== null);
    const spare = others.slice(Math.floor(nodes.length / 2));
    for (const node of [wrong, ...spare]) if (node.process !== null) node.crash("is killed");
    wrong.start();
  }

  #setClocks(offsetOf: (node: SimNode) => number): void {
    for (const node of this.#cluster.nodes) {
      const offsetMs = offsetOf(node);
      const stepMs = offsetMs - (this.#offsets.get(node) ?? 0);
      if (stepMs === 0) continue;
      node.stepClock(stepMs);
      this.#offsets.set(node, offsetMs);
      this.counts.set += 1;
      this.#cluster.world.record(node.name, `has a clock that is ${Math.round(offsetMs / hourMs)} h ahead`);
    }
  }

  #repairUnderFaults(): void {
    const { world, faultsEndAt } = this.#cluster;
    if (world.now >= faultsEndAt) return;
    this.#repair();
    world.after(250, null, "repair", () => this.#repairUnderFaults());
  }

  #repair(): void {
    this.#cluster.order(RepairLogTime.of(clusterName, { clock: trueTime(this.#cluster.world) }));
  }

  #rowsAhead(): readonly string[] {
    const { history, rules, world } = this.#cluster;
    const latest = trueTime(world) + slackMs;
    return rules.nouns.flatMap(({ name }) =>
      Array.from(history.restores.world.all(byName(name)))
        .filter(({ at }) => at > latest)
        .map(({ id }) => `${name}/${id}`),
    );
  }
}
