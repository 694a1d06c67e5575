/** The agent's side of `aether node reboot` (docs/internals/maintenance.md). */
import type { RebootReport } from "@aether/core/internal/maintenance/reboot/commands";
import { rebootsInView } from "@aether/core/internal/maintenance/reboot/view-key";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { HostControl } from "./host-control.ts";
import type { HostControlOptions } from "./with-host-control.ts";

export class Rebooter {
  readonly #options: HostControlOptions;
  readonly #control: HostControl;
  #report: RebootReport | undefined;
  #obeyed = "";

  constructor(options: HostControlOptions, control: HostControl) {
    this.#options = options;
    this.#control = control;
  }

  get states(): Readonly<Record<string, RebootReport>> {
    return this.#report === undefined ? {} : { [rebootsInView.key(this.#options.node)]: this.#report };
  }

  obey({ view, carries, settled }: Orders): void {
    const { node, bootId, log, onChange } = this.#options;
    const order = rebootsInView.get(view, node);
    if (order === undefined) return void (this.#report = undefined);
    const { reboot, boot } = order;
    const { refusal } = this.#control;
    if (this.#report?.reboot !== reboot) this.#report = { reboot, refusal };
    // Reboot once, only from the boot that the order names, and only when the node is drained and the cluster is not in a recovery.
    if (refusal !== null || boot !== bootId || carries || !settled || this.#obeyed === reboot) return;
    this.#obeyed = reboot;
    log.warn("rebooting", { reboot });
    this.#control.reboot("system").catch((error: unknown) => {
      if (this.#report?.reboot === reboot) this.#report = { reboot, refusal: reasonOf(error).slice(0, 500) };
      onChange();
    });
  }
}
