/** Stands in for {@link Migrations} until the node has a QEMU machine or a migration, so that other agents load none of it. */
import { migrationsInView } from "@aether/core/internal/migration/vm/view-key";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import type { WebSocket } from "ws";
import { Lazy } from "../../lazy.ts";
import type { Orders, View, Work } from "../../ports.ts";
import type { MigrationOrder } from "../streams/hop.ts";
import { reasonOf } from "../tasks/record.ts";
import type { Migrations } from "./migrations.ts";
import type { MigrationPorts } from "./ports.ts";
import { migrationsOf, withMigratingPlacements } from "./view.ts";

type Observed = ReturnType<Work["observe"]>;
type NodePorts = Omit<MigrationPorts, "abandon" | "driver">;

export interface LazyPorts extends NodePorts {
  /** Loads the code, and adds the driver. */
  readonly load: (ports: Omit<MigrationPorts, "driver">) => Promise<Migrations>;
}

export class LazyMigrations {
  readonly #ports: LazyPorts;
  readonly #obeyAgain: (orders: Orders) => void;
  readonly #abandoned = new Set<string>();
  readonly #migrations = new Lazy(() => this.#open());
  #orders: Orders | undefined;
  #adjusted: { readonly of: View; readonly view: View; readonly hasMigrations: boolean } | undefined;

  /** `obeyAgain` is called when the same orders mean something new for the tasks. */
  constructor(ports: LazyPorts, obeyAgain: (orders: Orders) => void) {
    this.#ports = ports;
    this.#obeyAgain = obeyAgain;
  }

  /** Returns the view for the node's tasks. Call `tasksChanged` when they have it. */
  take(orders: Orders): View {
    const { view } = (this.#orders = orders);
    if (this.#adjusted?.of !== view) {
      const hasMigrations = migrationsOf(view).size > 0;
      this.#adjusted = { of: view, view: withMigratingPlacements(view, this.#ports.node, this.#abandoned), hasMigrations };
    }
    return this.#adjusted.view;
  }

  tasksChanged(): void {
    if (this.#orders === undefined) return;
    this.#migrations.update((migrations) => this.#orders && migrations.obey(this.#orders));
    if (this.#migrations.isRequested) return;
    if (this.#adjusted?.hasMigrations === true || this.#ports.tasks().some(({ template }) => template.vm?.engine === "qemu"))
      this.#migrations.load().catch((error: unknown) => this.#ports.log.warn("migration-stuck", { why: reasonOf(error) }));
  }

  /** Adds receipts and machines' records. A machine on its way here counts as its migration: as a placement it would be a stray. */
  addTo(seen: Observed): Observed {
    if (this.#orders === undefined || !this.#migrations.isRequested) return seen;
    const { view } = this.#orders;
    const states = { ...seen.states };
    const renamed = new Map<string, string>();
    for (const [id, receipt] of this.#migrations.part?.receipts ?? []) states[migrationsInView.key(id)] = receipt;
    for (const { id, incoming } of this.#ports.tasks()) {
      // A report of `starting` would take the instance out of its routes, and compete with the guest's resumption.
      if (incoming !== undefined && this.#ports.recordOf(id)?.stage === "launched") delete states[placementsInView.key(id)];
      const machine = this.#migrations.part?.machineOf(id);
      const report = states[placementsInView.key(id)] as PlacementReport | undefined;
      if (machine !== undefined && report?.phase === "running") states[placementsInView.key(id)] = { ...report, machine };
    }
    for (const [id, { target }] of migrationsOf(view))
      if (!placementsInView.has(view, target.placement))
        renamed.set(placementsInView.key(target.placement), migrationsInView.key(id));
    return { ...seen, states, running: seen.running.map((thing) => renamed.get(thing) ?? thing) };
  }

  accept(ws: WebSocket, order: MigrationOrder): void {
    if (this.#migrations.part === undefined) throw new Error("its view has no migration");
    this.#migrations.part.accept(ws, order);
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await (await this.#migrations.retire())?.close();
  }

  #open(): Promise<Migrations> {
    const abandon = (placement: string): void => {
      this.#abandoned.add(placement);
      this.#adjusted = undefined;
      if (this.#orders !== undefined) this.#obeyAgain(this.#orders);
    };
    return this.#ports.load({ ...this.#ports, abandon });
  }
}
