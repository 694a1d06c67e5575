/** Adds to a node's work what concerns the host itself. Its code is loaded when the view first has a reboot or a machine. */
import { machinesInView } from "@aether/core/internal/metal/machine/view-key";
import { rebootsInView } from "@aether/core/internal/maintenance/reboot/view-key";
import type { AgentFolder } from "../../folder.ts";
import type { AgentIdentity, AgentPorts, Orders, View, Work } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { ManagedHost } from "./managed-host.ts";

export interface HostControlOptions {
  readonly node: string;
  /** Null when the kernel does not tell it. */
  readonly bootId: string | null;
  /** AETHER_REBOOT. */
  readonly reboot: string;
  readonly folder: Pick<AgentFolder, "read" | "save">;
  /** How the installer finds the cluster. */
  readonly access: () => Pick<AgentIdentity, "addresses" | "clusterId" | "ca">;
  readonly log: AgentPorts["log"];
  readonly onChange: () => void;
}

export class WithHostControl implements Work {
  readonly #work: Work;
  readonly #options: HostControlOptions;
  readonly #stored: View;
  #orders: Orders | undefined;
  #host: ManagedHost | undefined;
  #isLoading = false;

  /** `stored`: the view from the disk. An order in it may have been withdrawn, so nothing is done until a member sends a view. */
  constructor(work: Work, stored: View, options: HostControlOptions) {
    this.#work = work;
    this.#stored = stored;
    this.#options = options;
  }

  obey(orders: Orders): void {
    this.#work.obey(orders);
    if (orders.view === this.#stored || orders.view === this.#orders?.view) return;
    this.#orders = orders;
    this.#host?.obey(orders);
    if (this.#isLoading || [rebootsInView, machinesInView].every((key) => key.entries(orders.view).length === 0)) return;
    this.#isLoading = true;
    this.#load().catch((error: unknown) => this.#options.log.warn("box-stuck", { why: reasonOf(error) }));
  }

  observe(): ReturnType<Work["observe"]> {
    const seen = this.#work.observe();
    return this.#host === undefined ? seen : { ...seen, states: { ...this.#host.states, ...seen.states } };
  }

  async #load(): Promise<void> {
    this.#host = (await import("./managed-host.ts")).openManagedHost(this.#options);
    if (this.#orders !== undefined) this.#host.obey(this.#orders);
    this.#options.onChange();
  }
}
