/** Stands in for {@link Moves} until the node's view has a volume's migration, so that other agents load none of it. */
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import type { WebSocket } from "ws";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { CopierPorts, NodeCopier } from "./copier.ts";
import type { Moves } from "./moves.ts";
import type { MovePorts } from "./ports.ts";

export class LazyMoves {
  readonly #ports: CopierPorts & Omit<MovePorts, "copier">;
  #orders: Orders | undefined;
  #loaded: { readonly moves: Moves; readonly copier: NodeCopier } | undefined;
  #loading: Promise<void> | undefined;

  constructor(ports: CopierPorts & Omit<MovePorts, "copier">) {
    this.#ports = ports;
  }

  get states(): Moves["states"] {
    return this.#loaded?.moves.states ?? {};
  }

  obey(orders: Orders): void {
    this.#orders = orders;
    this.#loaded?.moves.obey(orders);
    if (this.#loading === undefined && volumeMigrationsInView.entries(orders.view).length > 0) this.#loading = this.#load();
  }

  /** Takes a connection that a member has relayed, if it is for a volume's migration that comes to this node. */
  accept(ws: WebSocket, migration: string): boolean {
    return this.#loaded?.copier.links.accept(ws, migration) === true;
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await this.#loading;
    await this.#loaded?.moves.close();
  }

  async #load(): Promise<void> {
    try {
      const [{ Moves }, { NodeCopier }] = await Promise.all([import("./moves.ts"), import("./copier.ts")]);
      const copier = new NodeCopier(this.#ports);
      this.#loaded = { copier, moves: new Moves({ ...this.#ports, copier }) };
      if (this.#orders !== undefined) this.#loaded.moves.obey(this.#orders);
    } catch (error) {
      this.#ports.log.warn("volume-migration-stuck", { why: reasonOf(error) });
      this.#loading = undefined;
    }
  }
}
