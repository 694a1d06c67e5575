/** The market of auctions with the controllers of fences and power, and a switch for each node. */
import { fences } from "@aether/core/internal/fencing/fence/state";
import { Market } from "../../../workloads/scheduler/testing/market.ts";
import { makeLog } from "../../../base/process/log.ts";
import { Runner } from "../../../cluster/runner/runner.ts";
import { fenceController } from "../controller.ts";
import { powerController } from "../power-controller.ts";
import { uuidController } from "../uuid-controller.ts";
import type { FenceDevice } from "../../devices/fence-device.ts";

export const bmc = { type: "redfish", url: "https://bmc.example.org", user: "aether", password: "${secrets:bmc}" } as const;

export class Rack extends Market {
  readonly off = new Set<string>();
  readonly orders: string[] = [];
  /** Laid over every switch. */
  faults: Partial<FenceDevice> = {};
  /** Laid over the switches of one node, after `faults`. */
  readonly faultsOf = new Map<string, Partial<FenceDevice>>();
  openSwitches = 0;
  #fencer = this.#lead();

  /** The singleton `db` runs on a1. All nodes have a BMC. */
  static async withDatabase(nodes = 2): Promise<Rack> {
    const rack = new Rack("a1");
    await rack.run("db", {}, { singleton: true });
    for (let n = 2; n <= nodes; n++) rack.join(`a${n}`);
    for (let n = 1; n <= nodes; n++) rack.wire(`a${n}`);
    await rack.pass(20_000);
    return rack;
  }

  wire(node: string): void {
    this.must("SetFenceLevels", node, { levels: [{ ...bmc, url: `https://${node}.example.org` }] });
  }

  fence(node = "a1") {
    return this.world.get(fences, node)?.row;
  }

  get steps(): readonly string[] {
    return this.entries.flat().flatMap(({ type }) => (type.startsWith("Fence") ? type.slice("Fence".length) : []));
  }

  changeLeader(): void {
    void this.#fencer.stop();
    this.#fencer = this.#lead();
  }

  #lead(): Runner {
    const { store, clock } = this;
    const ports = {
      node: "n1",
      handOver: () => Promise.resolve(),
      timers: clock,
      gateway: { barrier: () => Promise.resolve(this.world.index) },
      openSwitch: (node: string) => Promise.resolve({ ...this.#switchOf(node), ...this.faults, ...this.faultsOf.get(node) }),
    };
    const log = makeLog(
      (line) => this.logged.push(line),
      () => new Date(0),
    );
    const controllers = [fenceController(ports), powerController(ports), uuidController(ports)];
    return new Runner(controllers, { node: "n1", store, timers: clock, clock, log });
  }

  #switchOf(node: string): FenceDevice {
    this.openSwitches += 1;
    return {
      read: () => Promise.resolve(this.off.has(node) ? { power: "off", evidence: "Off" } : { power: "on", evidence: "On" }),
      set: (action) => {
        this.orders.push(`${node} ${action}`);
        if (action === "off") this.off.add(node);
        else this.off.delete(node);
        return Promise.resolve();
      },
      close: () => Promise.resolve(void (this.openSwitches -= 1)),
    };
  }
}
