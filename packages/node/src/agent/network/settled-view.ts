/**
 * After a recovery the log may lack addresses that are in use, so the router keeps the last settled view until the next one is settled.
 * By then the agent's stored view is the unsettled one. So the settled one is stored too, for an agent or a node that restarts meanwhile.
 */
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { settledViewFile, type AgentFolder } from "../folder.ts";
import type { AgentPorts, Orders, View } from "../ports.ts";

export interface SettledViewOptions extends Pick<AgentPorts, "log"> {
  readonly folder: Pick<AgentFolder, "read" | "save">;
}

export class SettledView {
  readonly #options: SettledViewOptions;
  /** Null if it had no network. */
  #view: View | null = null;
  #stored: View | null = null;
  #saving: Promise<void> = Promise.resolve();

  constructor(options: SettledViewOptions) {
    this.#options = options;
  }

  async load(): Promise<void> {
    this.#stored = await this.#options.folder.read<View>(settledViewFile).catch(() => null);
    this.#view = this.#stored;
  }

  /** The view that the router is to have. */
  choose({ view, settled }: Orders): View {
    if (settled) this.#view = portPolicyInView.entries(view)[0]?.[1].network === undefined ? null : view;
    this.#store(settled ? null : this.#view);
    return this.#view ?? view;
  }

  close = (): Promise<void> => this.#saving;

  #store(view: View | null): void {
    if (view === this.#stored) return;
    const { folder, log } = this.#options;
    this.#stored = view;
    this.#saving = this.#saving
      .then(() => folder.save(settledViewFile, view))
      .catch((error: unknown) => log.warn("network-view-not-saved", { why: errorText(error) }));
  }
}
