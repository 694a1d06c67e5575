/** The people of a run with rollouts: one who deploys and gives orders at random, and one who does what the cluster asks for. */
import { UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import { UndrainNode } from "@aether/core/internal/cluster/member/commands";
import { members } from "@aether/core/internal/cluster/member/state";
import { UnlockFencing } from "@aether/core/internal/fencing/levels/commands";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import type { Command } from "@aether/core/internal/kernel/command";
import * as verbs from "@aether/core/internal/maintenance/operation/commands";
import { operations, targets } from "@aether/core/internal/maintenance/operation/state";
import { StartRollout } from "@aether/core/internal/maintenance/rollout/commands";
import { rollouts } from "@aether/core/internal/maintenance/rollout/state";
import { ApplyFleet } from "@aether/core/internal/metal/fleet-file/commands";
import { planFleet } from "@aether/core/internal/metal/fleet-file/plan";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { StopWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { RolloutsPlan } from "../../plan/maintenance.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { giveUp } from "../workloads/operator.ts";
import type { Host } from "./host.ts";
import { byHand, findHost, targetsOf } from "./rules.ts";
import { deploymentName, type Systems } from "./systems.ts";

/** How long the operator lets a host hang before resetting it by hand. It is more than the members wait before they reset it. */
const hangMs = 100_000;
/**
 * After the faults, a drain that lasts this long gets all workloads stopped. It would wait for an hour when a workload's budget allows no
 * move.
 */
const drainMs = 30_000;

export class RolloutOperator {
  readonly #scene: Scene;
  readonly #plan: RolloutsPlan;
  readonly #systems: Systems;
  readonly #hosts: readonly Host[];
  readonly #draw: Stream;
  readonly #drainingSince = new Map<string, number>();

  constructor(scene: Scene, plan: RolloutsPlan, systems: Systems, hosts: readonly Host[]) {
    this.#scene = scene;
    this.#plan = plan;
    this.#systems = systems;
    this.#hosts = hosts;
    this.#draw = scene.cluster.stream("rollouts/operator");
  }

  /** The newest rollout. */
  get operation() {
    const { rows } = this.#scene;
    return rows.get(operations, rows.get(rollouts, deploymentName)?.row.history[0]?.operation ?? "");
  }

  start(): void {
    const scene = this.#scene;
    const draw = this.#draw;
    scene.repeat("rollout orders", this.#plan.ordersPerS, () => this.#order());
    scene.repeat("rollout answers", 0.2, () => {
      const state = scene.rows.get(rollouts, deploymentName)?.row.state;
      if (state === "rolling") this.#unblock();
      else if (state === "halted") this.#answer();
      else if (state === undefined || (state === "following" && draw.chance(0.5))) this.deploy();
    });
  }

  /** Applies a fleet file with a new system, which starts a rollout. After the faults the system is good, and the policy quick. */
  deploy(): void {
    const { rows, cluster, hasFaults } = this.#scene;
    const draw = this.#draw;
    const lines = [
      `[host_deployments.${deploymentName}]`,
      this.#systems.build(hasFaults && draw.chance(this.#plan.badSystems)),
      `activation = "${hasFaults ? draw.pick(["reboot", "reboot", "switch"]) : "switch"}"`,
      `max_unavailable = ${hasFaults ? draw.pick([1, 2, 2, 3]) : 4}`,
      `confirm_within = "${hasFaults ? draw.pick([25, 45, 60]) : 120}s"`,
      `waves = ${hasFaults ? draw.pick(["[1]", '[1, "50%"]', "[]"]) : "[]"}`,
      `soak = "${hasFaults ? draw.pick([0, 0, 8]) : 0}s"`,
      `approval = ${hasFaults && draw.chance(0.15)}`,
    ];
    const objects = fleetIn(lines.join("\n"));
    cluster.order(
      ApplyFleet.of("fleet", { objects, prune: false, rollOut: true, revision: planFleet(rows, objects, false).revision }),
    );
  }

  /**
   * Called regularly after the faults. Repairs what no rollout can (hung hosts, locked fences, hosts that are gone), and ends the drains
   * that no rollout needs.
   */
  attend(): void {
    const { rows, cluster } = this.#scene;
    for (const host of this.#hosts)
      if (cluster.world.now > (host.hangsSince ?? Infinity) + hangMs) host.reset("is reset by hand");
    for (const { id, row } of rows.all(fencings)) if (row.lock !== null) cluster.order(UnlockFencing.of(id, {}));
    for (const { id, row } of this.#scene.agentRows) {
      if (row.left) continue;
      if (findHost(rows, this.#hosts, id) === undefined && row.contact === "lost") cluster.order(giveUp(id));
      const isDrained = row.duty === "draining" || row.duty === "decommissioned";
      const isUnderWay = rows.get(targets, `${this.operation?.id}/${id}`)?.row.state === "active";
      if (isDrained && !isUnderWay) cluster.order(this.#undrain(id));
    }
    this.#unblock();
  }

  #undrain = (node: string): Command =>
    (this.#scene.rows.get(members, node) === undefined ? UndrainAgent : UndrainNode).of(node, {});

  /** Gives a random order, whether or not it makes sense in the rollout's state. */
  #order(): void {
    const { cluster, rows } = this.#scene;
    const draw = this.#draw;
    const id = this.operation?.id;
    if (id === undefined || draw.chance(0.25)) return this.deploy();
    const any = draw.pick([...rows.all(operations)].map((each) => each.id).toSorted());
    cluster.order(
      draw.pick<Command>([
        verbs.PauseOperation.of(id, {}),
        verbs.PauseOperation.of(id, {}),
        verbs.CancelOperation.of(id, {}),
        verbs.ResumeOperation.of(any, { failed: "retry" }),
        verbs.ResumeOperation.of(id, { skip: [draw.pick(targetsOf(rows, id)).node] }),
        StartRollout.of(deploymentName, { direction: "back", reason: byHand }),
      ]),
    );
  }

  /** Reacts at random to a rollout that has stopped. */
  #answer(): void {
    const draw = this.#draw;
    const id = this.operation?.id;
    if (id === undefined || draw.chance(0.4)) return this.deploy();
    this.#scene.cluster.order(
      draw.pick<Command>([
        verbs.ResumeOperation.of(id, { failed: "retry" }),
        verbs.ResumeOperation.of(id, { failed: "retry" }),
        verbs.ResumeOperation.of(id, { failed: "skip" }),
        verbs.CancelOperation.of(id, {}),
        StartRollout.of(deploymentName, { reason: byHand }),
        StartRollout.of(deploymentName, { direction: "back", reason: byHand }),
      ]),
    );
  }

  /** Approves and resumes the open rollout. After the faults it also frees drains that are stuck (see `drainMs`). */
  #unblock(): void {
    const { rows, cluster, hasFaults } = this.#scene;
    const { operation } = this;
    if (operation?.row.ended !== null) return;
    const { id, row } = operation;
    if (row.policy.approval && row.approved === null) cluster.order(verbs.ApproveOperation.of(id, { digest: row.digest }));
    if (row.paused !== null) cluster.order(verbs.ResumeOperation.of(id, {}));
    if (hasFaults) return;
    for (const { node, state, step, attempt } of targetsOf(rows, id)) {
      const key = `${id}/${node}/${attempt}/${step}`;
      if (state !== "active" || step !== "drain") continue;
      this.#drainingSince.set(key, this.#drainingSince.get(key) ?? cluster.world.now);
      if (cluster.world.now < (this.#drainingSince.get(key) ?? 0) + drainMs) continue;
      for (const each of rows.all(workloads)) if (each.row.wanted === "running") cluster.order(StopWorkload.of(each.id, {}));
    }
  }
}
