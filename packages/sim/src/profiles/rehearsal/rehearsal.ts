/**
 * Starts random workloads, rehearses the loss of random nodes, and cuts their power. It then watches the programs on the hosts, and not the
 * rows. The rule: no prediction is better than what happens.
 */
import { LockFencing, SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import type { Loss } from "@aether/core/internal/monitoring/rehearsal/routes";
import { tallyText } from "@aether/core/internal/workloads/auction/reasons";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { SetPool } from "@aether/core/internal/workloads/pool/commands";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { SetTenant } from "@aether/core/internal/workloads/tenant/commands";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { hold } from "../../checks/violation.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { Stream } from "../../world/stream.ts";
import { bmcOf } from "../fencing/fence-devices.ts";
import type { Machine } from "../workloads/machine.ts";
import { drawSpec, tenant, workloadNames } from "../workloads/specs.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { predictLoss, type Pass } from "./predict.ts";

const rule = "no prediction is better than what happens";
const timesMs = { join: 8_000, start: 12_000, poll: 500, watchMin: 60_000 };
const byWatchdog = { type: "lease", by: "watchdog" } as const;

export class RehearsedLoss {
  readonly #workloads: Workloads;
  readonly #cluster: Cluster;
  readonly #draw: Stream;
  readonly #pass: Pass;
  readonly #services: string[] = [];

  constructor(workloads: Workloads, pass: Pass) {
    this.#workloads = workloads;
    this.#cluster = workloads.scene.cluster;
    this.#draw = this.#cluster.stream("rehearsal");
    this.#pass = pass;
  }

  async run(): Promise<void> {
    await this.#pass(timesMs.join);
    this.#declareFences();
    await this.#pass(timesMs.poll);
    this.#declareWorkloads();
    await this.#pass(timesMs.start + this.#draw.between(0, 5_000));
    const count = this.#draw.pick([1, 1, 1, 2, 2, 4]);
    const victims = [...new Set(Array.from({ length: count }, () => this.#draw.pick(this.#workloads.machines)))];
    const loss = await predictLoss(
      this.#workloads.scene,
      victims.map(({ simHost }) => simHost.name),
      this.#pass,
    );
    for (const victim of victims) this.#kill(victim);
    this.#compareData(loss, victims);
    await this.#compareService(loss);
  }

  #declareFences(): void {
    for (const { simHost } of this.#workloads.machines) {
      const bmc = bmcOf(simHost);
      const levels = this.#draw.pick([[bmc], [bmc], [bmc, byWatchdog], [byWatchdog, bmc], [byWatchdog], []]);
      this.#cluster.order(SetFenceLevels.of(simHost.name, { levels }));
      if (this.#draw.chance(0.1)) this.#cluster.order(LockFencing.of(simHost.name, { because: "simulated" }));
    }
    const { fences, workloads } = this.#cluster.plan;
    const whenCutOff = this.#draw.pick(["auto", "stop", "run"] as const);
    const pool = { ...defaultPool, ...fences?.pool, preemption: workloads?.preemption === true, whenCutOff };
    insist(this.#cluster, SetPool.of("default", { pool }));
    insist(this.#cluster, SetTenant.of(tenant, { tenant: { quota: { instances: 2 + this.#draw.below(5) }, vlan: null } }));
  }

  #declareWorkloads(): void {
    const share = this.#draw.between(0.3, 0.9);
    for (const name of workloadNames) {
      const spec = { ...drawSpec(name, this.#draw), ...(this.#draw.chance(0.5) && { replicas: 1 }) };
      if (spec.type === "job" || !this.#draw.chance(share)) continue;
      this.#services.push(name);
      insist(this.#cluster, DeclareWorkload.of(name, { spec }));
    }
  }

  #describe(name: string): string {
    const { rows } = this.#workloads.scene;
    const states = rows.by(placements, "workload", name).map(({ row }) => `${row.node} ${row.stop ?? row.report?.state.phase}`);
    return [...states, ...(rows.get(auctions, name)?.row.reasons.map(tallyText) ?? [])].join(", ");
  }

  #kill({ simHost }: Machine): void {
    simHost.retire("dies");
    simHost.powerOff();
    const member = this.#cluster.nodes.find(({ name }) => name === simHost.name);
    if (member === undefined) return;
    member.crash("dies");
    member.isOn = false;
  }

  #compareData({ outcomes }: Loss, victims: readonly Machine[]): void {
    for (const volume of victims.flatMap(({ volumes }) => [...volumes])) {
      const verdict = outcomes.find(({ application }) => volume.startsWith(`${application}.`))?.verdict;
      hold(verdict === "loses-data", rule, () => `${volume} is lost, and the verdict was ${verdict}`);
      this.#workloads.scene.count("rehearsed.lostVolumes");
    }
  }

  async #compareService({ outcomes, keepsQuorum }: Loss): Promise<void> {
    const { machines, scene } = this.#workloads;
    const runs = (name: string) => machines.some(({ programs }) => programs.running.some(({ workload }) => workload === name));
    const predicted = this.#services.map((name) => {
      const { availability = "serves", afterMs } = outcomes.find(({ application }) => application === name) ?? {};
      return { name, availability, afterMs: afterMs ?? 0 };
    });
    const promised = predicted.filter(({ availability }) => availability === "serves" || availability === "returns");
    const watchMs = Math.max(timesMs.watchMin, ...promised.map(({ afterMs }) => afterMs));
    for (let sinceMs = 0; sinceMs <= watchMs; sinceMs += timesMs.poll) {
      for (const { name, availability, afterMs } of promised)
        hold(
          sinceMs < afterMs || runs(name),
          rule,
          () => `${name} is down after ${sinceMs} ms: ${availability}, ${afterMs} ms; ${this.#describe(name)}`,
        );
      await this.#pass(timesMs.poll);
    }
    hold(keepsQuorum === (this.#cluster.leader() !== undefined), rule, () => `keepsQuorum was ${keepsQuorum}`);
    if (!keepsQuorum) scene.count("rehearsed.lostQuorums");
    for (const { name, availability } of predicted) scene.count(`rehearsed.${availability}.${runs(name) ? "up" : "down"}`);
  }
}
