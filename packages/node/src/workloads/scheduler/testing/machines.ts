/** A `Market` whose nodes run machines and take each step of a migration 10 ms after they are told. */
import { operations } from "@aether/core/internal/maintenance/operation/state";
import type { MigrationReceipt } from "@aether/core/internal/migration/vm/protocol";
import { isOpen, migrations } from "@aether/core/internal/migration/vm/state";
import { imageUploaded, machineRecord, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { registry } from "@aether/core/internal/registry";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { fromPure } from "../../../cluster/runner/controller.ts";
import { migrationAuctionController } from "../migration-auctions.ts";
import { rebalanceController } from "../self-rebalance.ts";
import type { AuctionPorts } from "../controller.ts";
import { Market, type Box } from "./market.ts";

export class MachineMarket extends Market {
  /** What targets report once the transfer is ordered. */
  arrival: MigrationReceipt = { state: "received" };

  constructor(...nodes: string[]) {
    super();
    this.apply([imageUploaded]);
    for (const node of nodes) this.add(node);
    this.onEntry = () => void this.clock.after(10, () => this.#migrate());
  }

  protected override moreControllers(ports: AuctionPorts) {
    const pure = registry.nouns.flatMap(({ name, controller }) =>
      controller !== undefined && (name === operations.name || name === migrations.name) ? fromPure(controller) : [],
    );
    return [...pure, migrationAuctionController(ports), rebalanceController(ports)];
  }

  add(...[node, ...rest]: Parameters<Market["join"]>): Box {
    const box = this.join(node, ...rest);
    box.reports = { machine: machineRecord };
    return box;
  }

  /** Resolves with the id of its first placement. */
  async runMachine(name: string, spec: Partial<WorkloadSpec> = {}, template: Partial<Template> = {}): Promise<string> {
    const { instances } = await this.run(name, spec, { ...machineTemplate, ...template });
    return instances[0]?.placement ?? "";
  }

  /** "state: why" of each operation, oldest first. */
  get ends(): readonly string[] {
    const all = [...this.world.all(operations)].toSorted((a, b) => a.row.requested.index - b.row.requested.index);
    return all.map(({ row }) => [row.ended?.as ?? "open", row.stopped?.why].filter(Boolean).join(": "));
  }

  #migrate(): void {
    for (const { id, row } of this.world.by(migrations, "is", "unreleased")) {
      const say = (node: string, state: MigrationReceipt) =>
        this.box(node).silent || this.receipt(node, "ReportMigration", id, state);
      if (isOpen(row)) say(row.target.node, row.phase === "preparing" ? { state: "prepared" } : this.arrival);
      else for (const { node } of [row.source, row.target]) say(node, { state: "released" });
    }
  }
}
