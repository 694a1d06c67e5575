import type { Identity } from "@aether/core/internal/kernel/event";
import { secretController } from "@aether/core/internal/workloads/secret/decide";
import { secretVersion } from "@aether/core/internal/workloads/secret-version/secret-version";
import { secretGrants } from "@aether/core/internal/registry";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { Market } from "../../scheduler/testing/market.ts";
import { deriveCaKey } from "../../../base/pki/cluster-ca.ts";
import { seal, deriveSealingKey } from "../seal.ts";

export const caKeys = { old: deriveCaKey("old secret", "home"), now: deriveCaKey("new secret", "home") };

export class SecretMarket extends Market {
  set(path: string, value: string, { by = operator, caKey = caKeys.now }: { by?: Identity; caKey?: string } = {}) {
    return this.try({ type: "SetSecret", id: path, sealed: seal(deriveSealingKey(caKey), path, Buffer.from(value)) }, by);
  }

  /** Lets time pass, and does what is due for secrets. */
  async settle(ms = 1_000): Promise<void> {
    await this.pass(ms);
    for (let rounds = 0; rounds < 10; rounds++) {
      for (const controller of [secretController(secretGrants), secretVersion.controller!]) {
        const due = this.world.due(this.clock.now());
        for (const command of controller.reconcile(this.world, { changed: new Set(), due, sweep: false }, this.clock.now()))
          this.try(command, memberOf("n1"));
      }
    }
    await this.pass();
  }

  async change(path: string, value: string): Promise<void> {
    this.set(path, value);
    await this.settle();
  }
}
