/** Daemons of a local cluster on another day. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import type { Operator } from "./operator.ts";
import { restartDaemon } from "./restart-daemon.ts";

export class ShiftedClock {
  readonly #operator: Operator;
  readonly #file: string;

  constructor(operator: Operator) {
    this.#operator = operator;
    this.#file = join(operator.folder, "clock");
  }

  /** Such as "+7d". All that `restart` has started follows within a second. */
  set(offset: string): void {
    writeFileSync(this.#file, offset);
  }

  /** Kills a daemon, and starts the same command with this clock. */
  async restart(registry: "instances" | "agent-instances", name: string, meanwhile?: () => Promise<void>): Promise<void> {
    const shifted = canShift ? { ...fakeTime, FAKETIME_TIMESTAMP_FILE: this.#file, FAKETIME_CACHE_DURATION: "1" } : {};
    await restartDaemon(this.#operator, registry, name, shifted, meanwhile);
  }
}
