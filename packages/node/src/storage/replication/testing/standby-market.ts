/** The workload `db` on a1, with PostgreSQL in its volume `data`. */
import { AgentFailoverAllowed } from "@aether/core/internal/cluster/agent/events";
import { DatabaseFound } from "@aether/core/internal/storage/database/events";
import type { StandbyLink, StandbyOrder } from "@aether/core/internal/storage/standby/order";
import { standby } from "@aether/core/internal/storage/standby/standby";
import { standbys } from "@aether/core/internal/storage/standby/state";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import type { Offer } from "@aether/core/internal/workloads/bid/protocol";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { fromPure, type NodeController } from "../../../cluster/runner/controller.ts";
import { Market, memory } from "../../../workloads/scheduler/testing/market.ts";

export const id = "db.0.data";
export const volumeOf = (name: string, maxLossMs = 0) =>
  ({
    name,
    path: name,
    sizeBytes: GiB,
    driver: "folder",
    replication: { everyMs: 60_000, maxPauseMs: 5_000, maxLossMs },
  }) as const;

export class StandbyMarket extends Market {
  copies = 0;
  override copy = () => Promise.resolve({ afterMs: 0, bytes: ++this.copies });

  static async running({ a2 = {}, ...template }: Partial<Template> & { a2?: Partial<Offer> } = {}): Promise<StandbyMarket> {
    const m = new StandbyMarket("a1");
    await m.declareDatabase(template);
    m.apply([DatabaseFound.of(id, { database: { engine: "postgresql", version: "17", path: "" } })]);
    m.join("a2", a2);
    await m.pass(3_000);
    return m;
  }

  static async inSync(template: Partial<Template> = {}): Promise<StandbyMarket> {
    const m = await StandbyMarket.running(template);
    await m.report("a1", "caught-up");
    await m.report("a1", "confirmed");
    return m;
  }

  protected override moreControllers(): readonly NodeController[] {
    return [fromPure(standby.controller!)];
  }

  override reportAgent(name: string, more: object = {}): void {
    super.reportAgent(name, { level: 9, ...more });
  }

  async declareDatabase(template: Partial<Template> = {}): Promise<void> {
    this.must("SetSecret", "db", { sealed: { keyId: "0".repeat(16), data: "a".repeat(40) } });
    const base = {
      environment: { POSTGRES_PASSWORD: "${secrets:db}" },
      ...memory(6),
      singleton: true,
      failoverMs: 0,
      volumes: [volumeOf("data")],
    };
    await this.run("db", {}, { ...base, ...template });
    await this.pass(2_000);
  }

  standby(): StandbyOrder | undefined {
    const row = this.world.get(standbys, id)?.row;
    return row && (standby.view?.render(row, 9, this.world) as StandbyOrder);
  }

  volume = (volume = id) => this.world.get(volumes, volume)!.row;
  holders = (volume = id) => volumeView.render(this.volume(volume), 9, this.world)?.holders;
  shown = () => showVolume(this.world, this.world.get(volumes, id)!, this.clock.now());

  async report(node: string, link: StandbyLink, more: object = {}): Promise<void> {
    this.receipt(node, "ReportStandby", id, { round: this.standby()?.round, link, fault: null, ...more });
    await this.pass();
  }

  /** Reports on all volumes. */
  async unpack(node: string, unpacked: true | { fault: string } = true): Promise<void> {
    for (const { id: volume, row } of [...this.world.all(volumes)])
      this.receipt(node, "ReportVolume", volume, { index: row.index, leftovers: [], unpacked });
    await this.pass();
  }

  async lose(node: string): Promise<void> {
    await this.contact(node, "lost");
    this.apply([AgentFailoverAllowed.of(node, {})]);
    await this.pass();
  }
}
