/** Stands in for {@link Moves} until the node's view has a volume's migration, so that other agents load none of it. */
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import type { WebSocket } from "ws";
import { Lazy } from "../../lazy.ts";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { CopierPorts, NodeCopier } from "./copier.ts";
import type { Moves } from "./moves.ts";
import type { MovePorts } from "./ports.ts";

export class LazyMoves {
  readonly #ports: CopierPorts & Omit<MovePorts, "copier">;
  readonly #parts = new Lazy(() => this.#open());

  constructor(ports: CopierPorts & Omit<MovePorts, "copier">) {
    this.#ports = ports;
  }

  get states(): Moves["states"] {
    return this.#parts.part?.moves.states ?? {};
  }

  obey(orders: Orders): void {
    this.#parts.update(({ moves }) => moves.obey(orders));
    if (!this.#parts.isRequested && volumeMigrationsInView.entries(orders.view).length > 0)
      this.#parts.load().catch((error: unknown) => this.#ports.log.warn("volume-migration-stuck", { why: reasonOf(error) }));
  }

  /** Takes a connection that a member has relayed, if it is for a volume's migration that comes to this node. */
  accept(ws: WebSocket, migration: string): boolean {
    return this.#parts.part?.copier.links.accept(ws, migration) === true;
  }

  async close(): Promise<void> {
    await (await this.#parts.retire())?.moves.close();
  }

  async #open(): Promise<{ readonly moves: Moves; readonly copier: NodeCopier }> {
    const [{ Moves }, { NodeCopier }] = await Promise.all([import("./moves.ts"), import("./copier.ts")]);
    const copier = new NodeCopier(this.#ports);
    return { copier, moves: new Moves({ ...this.#ports, copier }) };
  }
}
