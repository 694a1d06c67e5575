/** A machine's events as lines, each with the time since the one before. */
import { eventCatalog } from "@aether/core/internal/catalog";
import { describeEvent } from "@aether/core/internal/metal/machine/describe";
import { machines } from "@aether/core/internal/metal/machine/state";
import { clientOf, type Api, type EntryAnswer } from "../../base/context/api.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { humanDuration } from "../../base/terminal/table.ts";

const line = (time: string, took: string, phase: string, text: string): string =>
  `${time.padEnd(19)}  ${took.padStart(8)}  ${phase.padEnd(15)}  ${text}\n`;

export const timelineHead = line("TIME", "AFTER", "PHASE", "EVENT");

export class Timeline {
  readonly #machine: string;
  #index: number;
  #at: number | undefined;

  /** It begins after the entry `index`. */
  constructor(machine: string, index = 0) {
    this.#machine = machine;
    this.#index = index;
  }

  /** The entries after the last one that was passed to `describe`. */
  async readNewEntries(api: Api): Promise<readonly EntryAnswer[]> {
    return (await clientOf(api).log.history("machine", this.#machine, { query: { limit: 1000, from: this.#index + 1 } })).entries;
  }

  /** The entry with this machine's events only, and its lines. */
  describe(entry: EntryAnswer, prefix = ""): { readonly entry: EntryAnswer; readonly text: string } {
    const events = entry.events.filter(({ id, type }) => id === this.#machine && eventCatalog.get(type)?.noun === machines.name);
    const took = this.#at === undefined ? "" : `+${humanDuration(entry.at - this.#at)}`;
    this.#index = entry.index;
    this.#at = entry.at;
    const lines = events.map((event, at) => {
      const { text, phase } = describeEvent(event);
      return line(momentText(entry.at), at === 0 ? took : "", phase ?? "", prefix + printable(text));
    });
    return { entry: { ...entry, events }, text: lines.join("") };
  }
}
