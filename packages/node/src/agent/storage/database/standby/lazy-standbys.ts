/** Stands in for {@link Standbys} until the node has a database, so that other agents load none of it. */
import { standbysInView } from "@aether/core/internal/storage/standby/view-key";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { Lazy } from "../../../lazy.ts";
import type { Orders } from "../../../ports.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import { volumesOf } from "../../../workloads/tasks/view.ts";
import { ifUnreachable, listDataFolders } from "../data-folders.ts";
import { listMounts } from "../mounts.ts";
import { openVolume } from "./notes.ts";
import type { StandbyPorts } from "./ports.ts";
import type { Standbys } from "./standbys.ts";

export class LazyStandbys {
  readonly #ports: StandbyPorts;
  readonly #standbys = new Lazy<Standbys>(() => import("./standbys.ts").then(({ Standbys }) => new Standbys(this.#ports)));
  /** The volumes whose standby the last agent may not have seen go. */
  readonly #formerly: string[] = [];
  #hasSearched = false;
  #orders: Orders | undefined;

  constructor(ports: StandbyPorts) {
    this.#ports = ports;
  }

  get states(): Standbys["states"] | undefined {
    return this.#standbys.part?.states;
  }

  obey(orders: Orders): void {
    this.#orders = orders;
    this.#standbys.update((standbys) => standbys.obey(orders, this.#formerly.splice(0)));
    const warn = (error: unknown): void => this.#ports.log.warn("standby-stuck", { why: reasonOf(error) });
    if (!this.#hasSearched && volumesOf(orders.view).size > 0) this.#findFormer(orders).catch(warn);
    if (this.#formerly.length + standbysInView.entries(orders.view).length > 0) this.#standbys.load().catch(warn);
  }

  promote = async (volume: string, signal: AbortSignal): Promise<void> => (await this.#standbys.load()).promote(volume, signal);
  idle = async (volume: string): Promise<void> => this.#standbys.part?.idle(volume);

  /** Before each start of a task. Shared storage has no standby, and could hang the agent. */
  async prepareStart(task: Task): Promise<void> {
    const view = this.#ports.view();
    for (const [volume, [mount]] of listMounts([task])) {
      const entry = task.template.volumes.find(({ name }) => name === mount?.name);
      if (mount === undefined || entry === undefined || isShared(entry.driver)) continue;
      const isOfStandby = standbysInView.has(view, volume) || (await this.#hasNote(volume, "standby-data"));
      if (!isOfStandby && ((await listDataFolders(mount.top).catch(ifUnreachable)) ?? []).length === 0) continue;
      await (await this.#standbys.load()).prepareStart(volume, mount);
    }
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await (await this.#standbys.retire())?.close();
  }

  async #findFormer({ view }: Orders): Promise<void> {
    this.#hasSearched = true;
    for (const [volume, { driver }] of volumesOf(view))
      if (!isShared(driver) && (await this.#hasNote(volume, "standby").catch(() => false))) this.#formerly.push(volume);
    if (this.#formerly.length > 0 && this.#orders !== undefined) this.obey(this.#orders);
  }

  async #hasNote(volume: string, key: "standby" | "standby-data"): Promise<boolean> {
    if (!volumesOf(this.#ports.view()).has(volume)) return false;
    return (await (await openVolume(this.#ports, volume)).notes.values(key)).length > 0;
  }
}
