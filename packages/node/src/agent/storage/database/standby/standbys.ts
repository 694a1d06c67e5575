/** Keeps a `Primary` or a `Follower` for each database of the node's view that has a standby (docs/internals/storage.md). */
import { jobsInView } from "@aether/core/internal/storage/job/view-key";
import type { StandbyReport } from "@aether/core/internal/storage/standby/order";
import { standbysInView } from "@aether/core/internal/storage/standby/view-key";
import { isPrimaryOn } from "@aether/core/internal/storage/volume/view-key";
import type { Orders } from "../../../ports.ts";
import { volumesOf } from "../../../workloads/tasks/view.ts";
import type { Mount } from "../ports.ts";
import { Follower } from "./follower.ts";
import type { Instruction, StandbyPorts } from "./ports.ts";
import { Primary } from "./primary.ts";
import { prepareStart } from "./start.ts";

export class Standbys {
  readonly #ports: StandbyPorts;
  readonly #primaries = new Map<string, Primary>();
  readonly #followers = new Map<string, Follower>();
  /** The followers that are still ending, by volume. */
  readonly #endings = new Map<string, Promise<void>>();

  constructor(ports: StandbyPorts) {
    this.#ports = ports;
  }

  get states(): Readonly<Record<string, StandbyReport>> {
    const parts = [...this.#primaries, ...this.#followers];
    return Object.fromEntries(parts.flatMap(([volume, { report }]) => (report ? [[standbysInView.key(volume), report]] : [])));
  }

  /** `formerly`: the volumes that had a standby under an earlier agent. A primary whose order has gone stays until it has tidied up. */
  obey({ view, settled: isSettled }: Orders, formerly: readonly string[]): void {
    const { node } = this.#ports;
    const settled = isSettled && view.refused.length === 0;
    const orders = new Map(standbysInView.entries(view));
    const volumes = volumesOf(view);
    // A restore onto the standby's node replaces the data in the standby's place.
    const restored = jobsInView.entries(view).flatMap(([, { task, volume }]) => (task.kind === "restore" ? volume : []));
    for (const volume of new Set([...orders.keys(), ...formerly, ...this.#primaries.keys(), ...this.#followers.keys()])) {
      const { wanted, holders } = volumes.get(volume) ?? {};
      const order = orders.get(volume);
      const isPrimary = wanted === "kept" && (order === undefined ? isPrimaryOn(holders, node) : order.primary.node === node);
      if (!isPrimary || this.#primaries.get(volume)?.isDone === true) this.#endPrimary(volume);
      const primary = this.#primaries.get(volume);
      if (primary !== undefined) primary.obey(order);
      else if (isPrimary && (order !== undefined || formerly.includes(volume)))
        this.#primaries.set(volume, new Primary(this.#ports, volume, order));
      const isStandby = wanted === "kept" && order?.standby.node === node && !restored.includes(volume);
      this.#follow(volume, isStandby ? { order, settled } : undefined);
    }
  }

  /** `signal` aborts when the promotion is complete or abandoned. After the latter a new follower takes up what the data has become. */
  async promote(volume: string, signal: AbortSignal): Promise<void> {
    const follower = this.#followers.get(volume);
    if (follower === undefined) throw new Error("the node's view has no standby of it");
    signal.throwIfAborted();
    signal.addEventListener("abort", () => {
      if (this.#followers.get(volume) !== follower) return;
      this.#endFollower(volume);
      this.#follow(volume, follower.instruction);
    });
    await follower.promote();
  }

  /** Resolves when no standby that has ended uses the volume's place any more. */
  idle = async (volume: string): Promise<void> => this.#endings.get(volume);

  prepareStart(volume: string, mount: Mount): Promise<void> {
    return prepareStart(this.#ports, volume, mount, this.#primaries.get(volume));
  }

  async close(): Promise<void> {
    const primaries = Array.from(this.#primaries.values(), (primary) => primary.close());
    for (const volume of this.#followers.keys()) this.#endFollower(volume);
    await Promise.all([...primaries, ...this.#endings.values()]);
  }

  #follow(volume: string, instruction: Instruction | undefined): void {
    if (this.#followers.get(volume)?.order.standbyId !== instruction?.order.standbyId) this.#endFollower(volume);
    if (instruction === undefined) return;
    const follower = this.#followers.getOrInsertComputed(
      volume,
      () => new Follower(this.#ports, volume, instruction, this.idle(volume)),
    );
    follower.obey(instruction);
  }

  #endPrimary(volume: string): void {
    void this.#primaries.get(volume)?.close();
    this.#primaries.delete(volume);
  }

  #endFollower(volume: string): void {
    const follower = this.#followers.get(volume);
    if (follower === undefined) return;
    this.#followers.delete(volume);
    const ending: Promise<void> = follower
      .close()
      .finally(() => this.#endings.get(volume) === ending && this.#endings.delete(volume));
    this.#endings.set(volume, ending);
  }
}
