/**
 * A workload with `failover` writes on a host without a fence level. That host falls silent in one of several ways, and comes back at any
 * moment of the failover, or after it. The rules are read from the hosts' programs and disks.
 */
import { leaseWaitMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { VolumePromoted } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { hold } from "../../checks/violation.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { predictLoss, type Pass } from "../rehearsal/predict.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { volumeId, writeMs, type Replicas } from "./replicas.ts";
import { pickFate, silence, type Fate } from "./silence.ts";

const timesMs = { join: 8_000, serveAgain: 60_000, acceptedLoss: 120_000, settle: 45_000 };

const spec = toSpec(
  {
    command: ["store"],
    failover: timesMs.acceptedLoss,
    volumes: ["data", "log"].map((name) => ({ name, path: name, size: 2 ** 30 })),
  },
  {},
);

export class Failover {
  readonly #replicas: Replicas;
  readonly #workloads: Workloads;
  readonly #scene: Scene;

  constructor(workloads: Workloads, replicas: Replicas) {
    this.#workloads = workloads;
    this.#scene = workloads.scene;
    this.#replicas = replicas;
  }

  async run(pass: Pass): Promise<void> {
    const { cluster } = this.#scene;
    const { machines } = this.#workloads;
    const draw = cluster.stream("failover");
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      const promoted = events.filter(({ type }) => type === VolumePromoted.type).map(({ id }) => id);
      cluster.observe(() =>
        hold(promoted.length !== 1, "the volumes of an instance are promoted together", () => promoted.join()),
      );
    };
    await pass(timesMs.join);
    for (const { simHost } of machines) cluster.order(SetFenceLevels.of(simHost.name, { levels: [] }));
    insist(cluster, DeclareWorkload.of("store", { spec }));
    await pass(draw.between(15_000, 30_000));
    const [victim] = this.#replicas.writers;
    if (victim === undefined) throw new Error("the workload has not started");
    const [predicted] = (await predictLoss(this.#scene, [victim.simHost.name], pass)).outcomes;
    hold(predicted?.availability === "returns", "a rehearsal predicts a failover", () => JSON.stringify(predicted));

    const fate = pickFate(draw, victim);
    const bringBack = silence(this.#scene, victim, fate);
    if (draw.chance(0.3)) await pass(draw.between(20_000, 45_000));
    else {
      await pass(Math.min(timesMs.serveAgain, predicted.afterMs ?? 0));
      const isServed = this.#replicas.writers.length > 0;
      hold(isServed, "a failover ends within a minute, and no later than predicted", () => `${fate}, ${predicted.afterMs} ms`);
    }
    bringBack();
    await pass(leaseWaitMs);
    hold(this.#replicas.writers.length <= 1, "an instance that wakes up ends", () => fate);
    await pass(timesMs.settle - leaseWaitMs);
    this.#checkData(victim, fate);
  }

  #checkData(victim: Machine, fate: Fate): void {
    const [writer, second] = this.#replicas.writers;
    hold(writer !== undefined && second === undefined, "one instance runs in the end", () => fate);
    const { live = [] } = this.#replicas.diskOf(writer.simHost.name);
    const lost = this.#replicas.acknowledged.filter((write) => !live.includes(write));
    const { aside = [] } = this.#replicas.diskOf(victim.simHost.name);
    hold(
      lost.every((write) => aside.includes(write)),
      "a write that a failover loses is kept",
      () => lost.join(),
    );
    hold(lost.length * writeMs <= timesMs.acceptedLoss, "a failover loses no more than was accepted", () => lost.join());
    const { leftovers = [] } = this.#scene.rows.get(volumes, volumeId)?.row ?? {};
    const isNamed = leftovers.some(({ node, folders }) => node === victim.simHost.name && folders !== null);
    hold(isNamed || writer === victim, "the data of a node that returns is named", () => JSON.stringify(leftovers));
    this.#scene.count(writer === victim ? "failover.returnedInTime" : `failover.${fate}`);
  }
}
