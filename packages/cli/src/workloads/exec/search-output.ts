/** Prints the lines of a search. */
import type { Invocation } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { ShownLine } from "./node-search.ts";
import { forTerminal } from "./placement-log.ts";

const timeChars = "2026-11-21T12:01:07.250Z".length;
const streamChars = "stdout".length;

export class SearchOutput {
  hasPrinted = false;
  readonly #shell: Shell;
  readonly #isJson: boolean;
  readonly #hasTimes: boolean;
  readonly #isStale: () => boolean;
  #hasNotedUntimed = false;

  constructor(call: Invocation, shell: Shell, isStale: () => boolean) {
    this.#shell = shell;
    this.#isJson = call.output === "json";
    this.#hasTimes = call.switched("timestamps");
    this.#isStale = isStale;
  }

  async print(lines: readonly ShownLine[]): Promise<void> {
    this.hasPrinted ||= lines.length > 0;
    const untimed = this.#hasNotedUntimed ? undefined : lines.find(({ stream }) => stream === null);
    if (untimed !== undefined) {
      this.#hasNotedUntimed = true;
      const cause = `its node ${untimed.node} has no perl, or did not record times when the instance started`;
      this.#shell.err(`note: lines of ${printable(untimed.labels.instance)} have no time: ${cause}\n`);
    }
    this.#shell.out(lines.map((line) => `${this.#isJson ? this.#formatJson(line) : this.#formatText(line)}\n`).join(""));
    await this.#shell.drained();
  }

  #formatJson({ labels, node, placement, text, stream, atMs }: ShownLine): string {
    const { instance, tenant, application, service, release } = labels;
    const time = stream === null ? null : new Date(atMs).toISOString();
    const origin = { tenant, application, service, release };
    return JSON.stringify({
      instance,
      node,
      placement,
      line: text,
      time,
      stream,
      ...origin,
      ...(this.#isStale() && { stale: true }),
    });
  }

  #formatText({ labels, text, stream, atMs }: ShownLine): string {
    const shell = this.#shell;
    const time = stream === null ? "-" : new Date(atMs).toISOString();
    const stamp = this.#hasTimes ? `${time.padEnd(timeChars)} ${printable(stream ?? "-").padEnd(streamChars)} ` : "";
    // A carriage return at the start would put the line over its time and its instance.
    const line = text.replace(/^\r+/, "");
    return shell.paint("dim", `${stamp}${printable(labels.instance)} | `) + (shell.outIsTerminal ? forTerminal(line) : line);
  }
}
