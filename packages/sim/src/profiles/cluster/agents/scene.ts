/** The context that the parts of a run with agents share: the cluster, the plan, counters, and helpers that schedule faults. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { AgentsPlan } from "../../../plan/agents.ts";
import type { Cluster } from "../../../cluster/cluster.ts";
import { isInstalled } from "../../../world/names.ts";

export class Scene {
  readonly cluster: Cluster;
  readonly plan: AgentsPlan;
  /** How often each situation occurred. */
  readonly counts: Record<string, number> = {};

  constructor(cluster: Cluster, plan: AgentsPlan) {
    this.cluster = cluster;
    this.plan = plan;
  }

  /** The committed rows. */
  get rows() {
    return this.cluster.history.restores.world;
  }

  /** The agent rows of simulated hosts. The agents of installed bare machines are left out: they have their own rules. */
  get agentRows() {
    return [...this.rows.all(agents)].filter(({ id }) => !isInstalled(id));
  }

  get hasFaults(): boolean {
    return this.cluster.world.now < this.cluster.faultsEndAt;
  }

  /** Returns the new count. */
  count(situation: string): number {
    return (this.counts[situation] = (this.counts[situation] ?? 0) + 1);
  }

  /** At random times until the faults end. */
  repeat(concern: string, perS: number, act: () => void): void {
    if (perS === 0) return;
    this.cluster.world.after(this.cluster.stream(`agents/${concern}/times`).around(1_000 / perS), null, concern, () => {
      if (!this.hasFaults) return;
      act();
      this.repeat(concern, perS, act);
    });
  }

  /** In `ms`, and at the latest when the faults end. */
  beforeEnd(ms: number, act: () => void): void {
    const { world, faultsEndAt } = this.cluster;
    world.after(Math.min(ms, faultsEndAt - world.now), null, "agents", act);
  }
}
