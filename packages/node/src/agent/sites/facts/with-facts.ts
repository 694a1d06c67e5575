/** Adds the node's facts to what its work observes. A node without bonds, DRBD and adapters only checks for them now and then. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { factsInView, factsTopic } from "@aether/core/internal/sites/facts/protocol";
import type { AgentPorts, Orders, Topics, Work } from "../../ports.ts";
import type { Collector } from "./collector.ts";
import { hasFacts, type FactPlaces } from "./places.ts";

export interface FactsOptions extends FactPlaces, Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly hasProgram?: (program: string) => boolean;
  readonly onChange: () => void;
}

const tickMs = { collecting: 1_000, idle: 5_000 };

export class WithFacts implements Work {
  readonly topics: Topics = [[factsTopic, () => this.#collector?.samples() ?? { agesMs: {}, outOfSyncBytes: {} }]];
  readonly #inner: Work;
  readonly #options: FactsOptions;
  #hasFacts: boolean;
  /** Checked only on a host with facts, as each with DRBD is. */
  #lacksRestic = false;
  #collector: Collector | null = null;
  /** What the view asks a report to quote. */
  #contact: number | undefined;
  #cancel: () => void;
  #isClosed = false;

  constructor(inner: Work, options: FactsOptions) {
    this.#inner = inner;
    this.#options = options;
    this.#hasFacts = hasFacts(options);
    this.#cancel = options.clock.after(0, () => void this.#tick());
  }

  obey(orders: Orders): void {
    this.#contact = factsInView.get(orders.view, this.#options.node)?.contact;
    this.#inner.obey(orders);
  }

  observe(): ReturnType<Work["observe"]> {
    const inner = this.#inner.observe();
    const contact = this.#contact;
    const facts = this.#collector?.facts ?? null;
    const observed = { ...inner, hasFacts: this.#hasFacts, ...(this.#lacksRestic && { lacksRestic: this.#lacksRestic }) };
    if (contact === undefined || facts === null) return observed;
    return { ...observed, states: { ...inner.states, [factsInView.key(this.#options.node)]: { contact, facts } } };
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
    this.#collector?.stop();
  }

  async #tick(): Promise<void> {
    const { clock, log, onChange } = this.#options;
    const had = this.#hasFacts;
    this.#hasFacts = hasFacts(this.#options);
    const lackedRestic = this.#lacksRestic;
    this.#lacksRestic = this.#hasFacts && this.#options.hasProgram?.("restic") === false;
    try {
      if (this.#hasFacts) this.#collector ??= new (await import("./collector.ts")).Collector(this.#options, clock);
      if (this.#isClosed) return;
      if (this.#collector?.tick() === true || had !== this.#hasFacts || lackedRestic !== this.#lacksRestic) onChange();
    } catch (error) {
      log.warn("facts-not-read", { why: errorText(error) });
    }
    if (!this.#isClosed)
      this.#cancel = clock.after(tickMs[this.#collector === null ? "idle" : "collecting"], () => void this.#tick());
  }
}
