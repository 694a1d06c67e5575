/** The leader's controller of `aether node power`: tries the node's switches in order, until one reads as it should. */
import { deviceName } from "@aether/core/internal/cluster/fence-levels/effective-levels";
import { dueIds } from "@aether/core/internal/kernel/controller";
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import {
  FailPower,
  ForgetPower,
  OrderPower,
  RecordPower,
  SettlePower,
  VerifyFenceDevice,
} from "@aether/core/internal/fencing/power/commands";
import { settlesAt } from "@aether/core/internal/fencing/power/settling";
import { powers, type PowerRow } from "@aether/core/internal/fencing/power/state";
import { devicesToTry, passTrial } from "@aether/core/internal/fencing/power/trial";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { ControllerContext, NodeController } from "../../cluster/runner/controller.ts";
import { awaitPower, pollMs, sleep } from "./await-power.ts";
import { requireBootControl, bootOnce } from "./boot-once.ts";
import { passesBarrier, type FencePorts } from "./level-run.ts";
import type { PowerReading, FenceDevice } from "../devices/fence-device.ts";

export interface PowerPorts extends Pick<FencePorts, "timers" | "gateway" | "openSwitch"> {
  /** This member. */
  readonly node: string;
  readonly handOver: () => Promise<unknown>;
}

/** How long a switch may ignore the order. */
const obeyMs = 30_000;
const devicesMax = 16;
const handOversMax = 5;

export const powerController = (ports: PowerPorts): NodeController => ({
  name: "power",
  gapMs: 100,
  start: (context) => {
    const running = new Map<string, PowerRun>();
    return {
      reconcile: (wakeup, now) => {
        for (const { id, row } of context.world.by(powers, "is", "pending")) {
          if (running.has(id) || running.size >= devicesMax) continue;
          const run = new PowerRun({ ...ports, ...context }, id, row);
          running.set(id, run);
          void run.done.finally(() => {
            running.delete(id);
            context.wake();
          });
        }
        // A request that is carried out is "settling" until the node's contact can show its effect. A finished one is forgotten when it is
        // due.
        const settled = context.world.by(powers, "is", "settling").flatMap(({ id, row }) => {
          const waitMs = settlesAt(context.world, id, row) - now;
          if (waitMs <= 0) return SettlePower.of(id, {});
          context.wakeIn(waitMs);
          return [];
        });
        const verified = context.world
          .by(powers, "has", "trial")
          .flatMap(({ id, row }) => (passTrial(context.world, id, row, now) === null ? [] : VerifyFenceDevice.of(id, {})));
        return [...verified, ...settled, ...dueIds(wakeup, powers.name).map((id) => ForgetPower.of(id, {}))];
      },
      stop: async () => void (await Promise.all(Array.from(running.values(), (run) => run.stop()))),
    };
  },
});

/** Carries out one power request. It ends with a receipt, or leaves the request pending for the next run. */
class PowerRun {
  readonly done: Promise<void>;
  readonly #ports: PowerPorts & ControllerContext;
  readonly #node: string;
  readonly #row: PowerRow;
  readonly #abort = new AbortController();
  /** Whether the order may have reached a switch, in this run or an earlier one. */
  #isOrdered: boolean;

  constructor(ports: PowerPorts & ControllerContext, node: string, row: PowerRow) {
    this.#isOrdered = row.state === "ordered";
    this.#row = row;
    this.#node = node;
    this.#ports = ports;
    this.done = node === ports.node && row.action !== "on" ? this.#stepDown() : this.#tryLevels();
  }

  stop(): Promise<void> {
    this.#abort.abort();
    return this.done;
  }

  /**
   * A leader that cut its own power could write no receipt, so it hands the leadership over. If that succeeds this run is aborted, and the
   * next leader carries out the request.
   */
  async #stepDown(): Promise<void> {
    for (let tries = 0; tries < handOversMax && !this.#abort.signal.aborted; tries++) {
      await this.#ports.handOver();
      await sleep(this.#ports.timers, pollMs, this.#abort.signal);
    }
    await this.#fail("it leads, and no other member takes over");
  }

  async #tryLevels(): Promise<void> {
    const failures: string[] = [];
    for (const level of devicesToTry(this.#ports.world, this.#node, this.#row)) {
      const device = deviceName(this.#ports.world, this.#node, level);
      let power: FenceDevice | undefined;
      try {
        power = await this.#ports.openSwitch(this.#node, level, this.#abort.signal);
        return await this.#applyPowerOrder(power, level.type, device);
      } catch (error) {
        if (this.#abort.signal.aborted) return;
        failures.push(`${level.type}: ${errorText(error)}`);
        if (this.#row.action === "reset" && this.#isOrdered)
          return await this.#fail(`the reset may have happened, so it is not repeated; ${failures.at(-1)}`);
      } finally {
        await power?.close();
      }
    }
    await this.#fail(failures.join("; ") || "it has no fence device any more");
  }

  /**
   * Commits the intent, confirms the leadership, gives the order, and records the reading that follows. A switch that already reads as
   * wanted gets no order. `boot` asks for one boot from another device.
   */
  async #applyPowerOrder(power: FenceDevice, level: PowerFenceLevel["type"], device: string): Promise<void> {
    const { action, requested, boot } = this.#row;
    const { submit, timers } = this.#ports;
    const fields = ({ evidence }: PowerReading) => ({ request: requested.index, level, evidence });
    let reading = await power.read();
    if (boot !== undefined) requireBootControl(power, boot);
    else if (action === "reset" && reading.power === "off")
      return this.#fail(`it is off; switch it on instead (${reading.evidence})`);
    if (reading.power !== action || boot !== undefined) {
      const intent = await submit(OrderPower.of(this.#node, { ...fields(reading), device }));
      if (!intent.ok || intent.answer !== true || !(await passesBarrier(this.#ports))) return;
      this.#abort.signal.throwIfAborted();
      this.#isOrdered = true;
      const reads = (wanted: "on" | "off") => awaitPower(power, wanted, { timers, signal: this.#abort.signal, obeyMs });
      if (boot === undefined) await power.set(action);
      reading = await (boot === undefined ? reads(action === "off" ? "off" : "on") : bootOnce(power, boot, reads));
    }
    await submit(RecordPower.of(this.#node, fields(reading)));
  }

  async #fail(evidence: string): Promise<void> {
    if (!this.#abort.signal.aborted)
      await this.#ports.submit(FailPower.of(this.#node, { request: this.#row.requested.index, evidence }));
  }
}
