/** The simulated operator: declares fence levels, and requests, cancels, locks and confirms fences. It never states anything false. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { CancelFence, ConfirmFence, RequestFence } from "@aether/core/internal/fencing/fence/commands";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { LockFencing, SetFenceLevels, UnlockFencing } from "@aether/core/internal/fencing/levels/commands";
import type { FenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import type { Scene } from "../cluster/agents/scene.ts";
import type { FencesPlan } from "../../plan/fencing.ts";
import { findMachine, type Machine } from "../workloads/machine.ts";
import { placed } from "../workloads/rows.ts";
import type { Stream } from "../../world/stream.ts";
import { listHolds, isSilent, strandedOn } from "./guards.ts";
import { bmcOf } from "./fence-devices.ts";

const because = { because: "simulated" };
const byWatchdog = { type: "lease", by: "watchdog" } as const;

export class FenceOperator {
  readonly #scene: Scene;
  readonly #machines: readonly Machine[];
  readonly #draw: Stream;

  constructor(scene: Scene, machines: readonly Machine[]) {
    this.#scene = scene;
    this.#machines = machines;
    this.#draw = scene.cluster.stream("fences/operator");
  }

  start({ ordersPerS }: FencesPlan): void {
    const scene = this.#scene;
    const draw = this.#draw;
    const { cluster } = this.#scene;
    const orders: readonly ((node: string) => void)[] = [
      (node) => cluster.order(RequestFence.of(node, because)),
      (node) => cluster.order(RequestFence.of(draw.pick([node, draw.pick(cluster.nodes).name]), because)),
      (node) => cluster.order(CancelFence.of(node, because)),
      (node) => this.#confirm(node),
      (node) => {
        cluster.order(LockFencing.of(node, because));
        scene.beforeEnd(draw.around(15_000), () => cluster.order(UnlockFencing.of(node, {})));
      },
    ];
    scene.repeat("fence orders", ordersPerS, () => {
      const all = this.#machines.flatMap(({ simHost }) => (simHost.spared ? [] : simHost.name));
      const open = all.filter((node) => this.#stateOf(node) !== "closed");
      if (all.length > 0) draw.pick(orders)(draw.pick(open.length > 0 && draw.chance(0.6) ? open : all));
    });
  }

  /**
   * Declares random fence levels for the node, some with a BMC that never answers. The command is sent only once, so a host whose command
   * is lost keeps the default levels.
   */
  declareLevels(node: string): void {
    const { cluster } = this.#scene;
    const machine = this.#machineOf(node);
    if (machine === undefined) return;
    const bmc = bmcOf(machine.simHost);
    const deadBmc = bmcOf({ label: `nobody-${node}` });
    const choices: readonly (readonly FenceLevel[] | null)[] = [
      [bmc],
      [deadBmc, bmc],
      null,
      ...(machine.watchdog?.virtual === true
        ? [[bmc], [deadBmc]]
        : [
            [bmc, byWatchdog],
            [deadBmc, byWatchdog],
            [byWatchdog, bmc],
          ]),
    ];
    cluster.order(
      SetFenceLevels.of(node, { levels: cluster.plan.agents?.jitter === undefined ? this.#draw.pick(choices) : [bmc] }),
    );
  }

  /**
   * After the faults: confirms or cancels the fences that cannot end without a person. Returns the nodes that still wait for a proof, in
   * words.
   */
  attend(): readonly string[] {
    const { rows, cluster } = this.#scene;
    const isPending = (node: string): boolean => ["requested", "acting", "unproven"].includes(this.#stateOf(node));
    for (const { name } of cluster.nodes) if (isPending(name)) cluster.order(CancelFence.of(name, because));
    return this.#scene.agentRows.flatMap(({ id, row }) => {
      // Placements of an earlier host of this name have not ended.
      const wasReplaced = placed(rows, { node: id, ended: null }).some(({ incarnation }) => incarnation !== row.incarnation);
      const isDown = this.#machineOf(id)?.simHost.process?.paused !== false;
      const needsProof = wasReplaced || isPending(id) || (isDown && strandedOn(rows, id).length > 0);
      if (!needsProof) return [];
      // The fence will not get further by itself: it is over, a guard holds it back, or no level can prove it. What is left after a proof
      // has outlasted the lease.
      // Nor does the operator wait once the tries are 5 minutes apart, as they are after the seventh: the run ends before the next.
      const isSlow = this.#stateOf(id) === "unproven" && (rows.get(fences, id)?.row.rounds ?? 0) >= 7;
      const isBlocked =
        isSlow || ["cancelled", "proven"].includes(this.#stateOf(id)) || listHolds(rows, id).length > 0 || !this.#canProve(id);
      if (wasReplaced || (isBlocked && row.contact === "lost")) this.#confirm(id);
      else if (isBlocked && (row.vacated || !isSilent(row)) && rows.get(fences, id)?.row.cause === "operator")
        cluster.order(CancelFence.of(id, because));
      return `${id} is ${row.contact}, and its fence ${this.#stateOf(id)}`;
    });
  }

  /** Powers off every host with this node name that is silent or was replaced, and then confirms the fence. */
  #confirm(node: string): void {
    const row = this.#scene.rows.get(agents, node)?.row;
    for (const { simHost } of this.#machines) {
      if (simHost.name !== node || !simHost.isOn || (simHost.key === row?.key && !isSilent(row))) continue;
      simHost.record("is unplugged");
      simHost.powerOff();
      if (this.#scene.hasFaults) simHost.at(this.#draw.between(5_000, 40_000), () => simHost.start());
    }
    this.#scene.cluster.order(ConfirmFence.of(node, because));
  }

  /** Whether one of the node's fence levels can give a proof: the BMC that really feeds its host, or a watchdog that is not virtual. */
  #canProve(node: string): boolean {
    const { rows } = this.#scene;
    const machine = this.#machineOf(node);
    if (machine === undefined) return false;
    const declared = rows.get(fencings, node)?.row;
    const agent = rows.get(agents, node)?.row;
    const hasWatchdog = machine.watchdog?.virtual === false && agent?.report !== null && agent?.vacated === false;
    const levels = (declared?.key === machine.simHost.key ? declared.levels : null) ?? [byWatchdog];
    return levels.some((level) => (level.type === "redfish" ? level.url === bmcOf(machine.simHost).url : hasWatchdog));
  }

  #stateOf(node: string): string {
    return this.#scene.rows.get(fences, node)?.row.state ?? "closed";
  }

  #machineOf(node: string): Machine | undefined {
    return findMachine(this.#scene.rows, this.#machines, node);
  }
}
