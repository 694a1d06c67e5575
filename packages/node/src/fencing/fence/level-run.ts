/**
 * Carries out one level of a fence, and submits its evidence. A level is one method of fencing: a switch that cuts the power, or the wait
 * for the end of the node's lease. A `Step` is a level that has started. Every command names its number, so that a late one has no effect.
 */
import {
  FailFenceLevel,
  OrderFencePowerOff,
  RecordFenceOff,
  RecordLeaseExpiry,
} from "@aether/core/internal/fencing/fence/commands";
import type { Step } from "@aether/core/internal/fencing/fence/steps";
import { readingsApartMs, tooSoon } from "@aether/core/internal/fencing/fence/times";
import type { Command } from "@aether/core/internal/kernel/command";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Clock } from "@aether/raft/internal/types";
import type { Gateway } from "../../cluster/gateway/gateway.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";
import { awaitPower, pollMs, sleep, tryReading } from "./await-power.ts";
import type { OpenFenceDevice, PowerReading, FenceDevice } from "../devices/fence-device.ts";

export interface FencePorts {
  readonly timers: Clock;
  readonly gateway: Pick<Gateway, "barrier">;
  readonly openSwitch: OpenFenceDevice;
}

const barrierMs = 2_000;
/** How long a device may still show "on" after the order, and how long the leader may still hear a node that is off. */
const obeyMs = 20_000;
const silenceMs = 45_000;

/** Confirms leadership by a read barrier. A late answer does not count: a stalled process may read it before it learns of a new leader. */
export async function passesBarrier({ timers, gateway }: Pick<FencePorts, "timers" | "gateway">): Promise<boolean> {
  const askedAt = timers.now();
  return typeof (await gateway.barrier(barrierMs)) === "number" && timers.now() - askedAt <= barrierMs;
}

/** The fence or the leadership has moved on. */
class Overtaken extends Error {}

export class FenceLevelRun {
  readonly #ports: FencePorts & Pick<ControllerContext, "submit">;
  readonly #node: string;
  readonly #step: Step;
  readonly #signal: AbortSignal;

  constructor(ports: FencePorts & Pick<ControllerContext, "submit">, node: string, step: Step, signal: AbortSignal) {
    this.#ports = ports;
    this.#node = node;
    this.#step = step;
    this.#signal = signal;
  }

  /** Never rejects: an error is submitted as the failure of the level. */
  async run(): Promise<void> {
    let power: FenceDevice | undefined;
    try {
      await failpoints.at?.("afterFenceLevel");
      if ("waitMs" in this.#step) return await this.#waitOutLease(this.#step.waitMs);
      power = await this.#ports.openSwitch(this.#node, this.#step.power, this.#signal);
      await this.#prove(power, await this.#powerOff(power));
      await failpoints.at?.("afterFenceProof");
    } catch (error) {
      if (error instanceof Overtaken || this.#signal.aborted) return;
      const evidence = errorText(error);
      await this.#ports.submit(FailFenceLevel.of(this.#node, { step: this.#step.step, evidence }));
    } finally {
      await power?.close();
    }
  }

  /** The level's start is applied, so this leader renews no lease any more, and no earlier one can. */
  async #waitOutLease(waitMs: number): Promise<void> {
    const since = this.#ports.timers.now();
    await this.#sleep(waitMs);
    await failpoints.at?.("beforeFenceExpiry");
    await this.#submit(
      RecordLeaseExpiry.of(this.#node, { step: this.#step.step, waitedMs: Math.round(this.#ports.timers.now() - since) }),
    );
  }

  /** Commits the intent and confirms the leadership before it cuts the power. Returns the first reading of "off". */
  async #powerOff(power: FenceDevice): Promise<PowerReading> {
    const before = await power.read();
    if (before.power === "off") return before;
    const isOrdered = await this.#submit(OrderFencePowerOff.of(this.#node, { step: this.#step.step, evidence: before.evidence }));
    if (!isOrdered || !(await passesBarrier(this.#ports)) || this.#signal.aborted) throw new Overtaken();
    await failpoints.at?.("beforeFencePowerOff");
    await power.set("off");
    await failpoints.at?.("afterFencePowerOff");
    return awaitPower(power, "off", { timers: this.#ports.timers, signal: this.#signal, obeyMs });
  }

  /** Proves the power off: two readings of "off", `readingsApartMs` apart, after which the node is silent. */
  async #prove(power: FenceDevice, first: PowerReading): Promise<void> {
    const { step } = this.#step;
    const hasPassedReset = "hasPassedReset" in this.#step;
    const record = ({ evidence, isUnverified }: PowerReading) =>
      this.#submit(RecordFenceOff.of(this.#node, { step, evidence, ...(isUnverified && !hasPassedReset && { isUnverified }) }));
    await record(first);
    await failpoints.at?.("afterFenceReadOff");
    await this.#sleep(readingsApartMs);
    for (const since = this.#ports.timers.now(); ; await this.#sleep(pollMs)) {
      const reading = await tryReading(power, this.#signal);
      if (reading.power === "failed") {
        if (this.#ports.timers.now() - since < silenceMs) continue;
        throw new Error(`it cannot be read a second time: ${reading.evidence}`);
      }
      if (reading.power !== "off") throw new Error(`it did not stay off: ${reading.evidence}`);
      // The rule takes the second reading as proof only while the node is silent.
      const answer = await record(reading);
      if (answer === true) return;
      if (this.#ports.timers.now() - since < silenceMs) continue;
      if (answer === tooSoon)
        throw new Error("the power is off, but no proof counts while the log's time is ahead; run: aether cluster repair-time");
      throw new Error(`the node still responds, so this fence device is another machine's: ${reading.evidence}`);
    }
  }

  /**
   * Throws `Overtaken` when the command is refused. Otherwise returns the rule's answer: whether the power may be cut now, or whether a
   * reading has ended the level.
   */
  async #submit(command: Command): Promise<boolean | typeof tooSoon> {
    const answer = await this.#ports.submit(command);
    if (!answer.ok) throw new Overtaken();
    return answer.answer === tooSoon ? tooSoon : answer.answer === true;
  }

  async #sleep(ms: number): Promise<void> {
    await sleep(this.#ports.timers, ms, this.#signal);
    if (this.#signal.aborted) throw new Overtaken();
  }
}
