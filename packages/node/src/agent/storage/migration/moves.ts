/** A node's sides of the volumes' migrations in its view (docs/internals/storage.md). */
import type { MoveRole, VolumeMigrationReceipt } from "@aether/core/internal/migration/volume/protocol";
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import type { Orders } from "../../ports.ts";
import { isId } from "../../workloads/tasks/view.ts";
import type { MovePorts } from "./ports.ts";
import type { Side } from "./side.ts";
import { Source } from "./source.ts";
import { Target } from "./target.ts";

export class Moves {
  readonly #ports: MovePorts;
  /** By "GENERATION MIGRATION ROLE". A recovery may turn a migration back, so its sides begin again from their notes. */
  readonly #sides = new Map<string, { readonly id: string; readonly role: MoveRole; readonly side: Side }>();

  constructor(ports: MovePorts) {
    const onChange = (): void => {
      for (const { side } of this.#sides.values()) side.wake();
      ports.onChange();
    };
    this.#ports = { ...ports, onChange };
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, VolumeMigrationReceipt>> {
    const states: Record<string, VolumeMigrationReceipt> = {};
    for (const { id, role, side } of this.#sides.values()) {
      const thing = volumeMigrationsInView.key(id);
      if (side.receipt !== undefined) states[thing] = { ...states[thing], [role]: side.receipt };
    }
    return states;
  }

  obey(orders: Orders): void {
    const stale = new Set(this.#sides.keys());
    for (const [id, view] of volumeMigrationsInView.entries(orders.view)) {
      if (!isId(id) || !view.volumes.every((each) => isId(each.id))) continue;
      const move = { ...view, id };
      const keyOf = (role: MoveRole) => `${orders.view.epoch.generation} ${id} ${role}`;
      for (const role of view.roles.filter((each) => view[each].node === this.#ports.node)) {
        const side =
          this.#sides.get(keyOf(role))?.side ?? new (role === "source" ? Source : Target)(this.#ports, role, move, orders);
        const source = this.#sides.get(keyOf("source"))?.side;
        if (side instanceof Target && source instanceof Source) side.mirrored = () => source.mirrored?.target;
        this.#sides.set(keyOf(role), { id, role, side });
        stale.delete(keyOf(role));
        side.update(move, orders);
      }
    }
    for (const key of stale) {
      void this.#sides.get(key)?.side.close();
      this.#sides.delete(key);
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sides.values()].map(({ side }) => side.close()));
  }
}
