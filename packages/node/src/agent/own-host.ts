/** The IP address that an agent reports, so that the cluster notices when one passes between hosts (docs/internals/delivery.md). */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedTimer } from "../host/shared-timer.ts";

const firstMs = 1_000;
const everyMs = 10_000;

export class OwnHost {
  /** Undefined for a loopback address, which no other machine can reach. While the host has no route, the last value stays. */
  current: string | undefined;
  readonly #address: () => Promise<string>;

  constructor(address: () => Promise<string>) {
    this.#address = address;
  }

  /** Starts polling. Resolves after the first poll, or after `firstMs`: a slow resolver must not hold back the workloads. */
  async follow(onChange: () => void, signal: AbortSignal): Promise<void> {
    const poll = async (): Promise<void> => {
      const address = await this.#address().catch(() => this.current);
      const before = this.current;
      this.current = address === "::1" || address?.startsWith("127.") === true ? undefined : address;
      if (this.current !== before) onChange();
    };
    const stopPolls = sharedTimer.every(everyMs, () => void poll());
    signal.addEventListener("abort", stopPolls);
    await Promise.race([poll(), sleep(firstMs, undefined, { ref: false })]);
  }
}
