/** Removes a role from the host when the cluster orders it, and tries again after a failure (docs/internals/bundles.md). */
import type { RemovalReceipt, RemovalReport } from "@aether/core/internal/bundles/role-removal/events";
import { removalsInView, type RemovalOrder } from "@aether/core/internal/bundles/role-removal/view-key";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { pause } from "@aether/system/internal/wait";
import { oneLine } from "../../maintenance/operation/bounds.ts";
import type { Reporter } from "../../maintenance/operation/handler.ts";
import type { Orders } from "../../ports.ts";
import { faultText, LauncherFault, type LauncherResult } from "../launcher/events.ts";
import type { PullPorts } from "./first-pull.ts";

const retryMs = { first: 10_000, most: 3_600_000 };
const keptLinesMax = 20;

export class RoleRemover implements Reporter {
  readonly #ports: PullPorts;
  #order: RemovalOrder | undefined;
  #withdrawn = new AbortController();
  #receipt: RemovalReceipt | undefined;

  constructor(ports: PullPorts) {
    this.#ports = ports;
  }

  get states(): Readonly<Record<string, RemovalReceipt>> {
    const receipt = this.#receipt;
    return receipt !== undefined && receipt.order === this.#order?.order
      ? { [removalsInView.key(this.#ports.node)]: receipt }
      : {};
  }

  obey({ view, settled }: Orders): void {
    const order = settled ? removalsInView.get(view, this.#ports.node) : undefined;
    if (order?.order === this.#order?.order) return;
    this.#order = order;
    this.#withdrawn.abort();
    this.#withdrawn = new AbortController();
    if (order !== undefined) void this.#carryOut(order, AbortSignal.any([this.#withdrawn.signal, this.#ports.signal]));
  }

  /** A withdrawal ends the tries. A run of the launcher that has begun goes on to its end, so that the host has the role or not. */
  async #carryOut({ role, order }: RemovalOrder, withdrawn: AbortSignal): Promise<void> {
    const { host, refusal, clock, log } = this.#ports;
    const report = (state: RemovalReport["state"], why: string, kept: readonly string[] = []): void => {
      if (withdrawn.aborted) return;
      this.#receipt = {
        order,
        state,
        why: oneLine(why, 500),
        kept: kept.slice(0, keptLinesMax).map((line) => oneLine(line, 300)),
      };
      this.#ports.onChange();
    };
    const remove = (): Promise<LauncherResult> => {
      withdrawn.throwIfAborted();
      if (refusal !== null) throw new Error(refusal);
      return host.remove(role);
    };
    report("removing", "");
    for (let failures = 0; !withdrawn.aborted; failures++) {
      try {
        const { outcome, kept } = await host.inTurn(remove);
        if (outcome === "unchanged") return report("absent", "its host has no role bundle");
        log.info("role-removed", { role });
        return report("removed", "", kept);
      } catch (error) {
        if (error instanceof LauncherFault && error.reason === "role") return report("absent", error.message);
        report("failed", error instanceof LauncherFault ? faultText(error) : errorText(error));
      }
      await pause(clock, backoffMs(retryMs.first, failures, retryMs.most), withdrawn).catch(() => undefined);
    }
  }
}
