/** Prints the log of one placement, and remembers how far it has come. */
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import type { LogPosition } from "@aether/node/internal/agent/workloads/streams/hop";
import { channels, type StreamEnd } from "@aether/node/internal/agent/workloads/streams/stream-end";
import type { Context } from "../../base/context/contexts.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { openStream } from "./stream.ts";

export interface LogOutput {
  readonly shell: Shell;
  readonly json: boolean;
  /** Whether the workload was last read without a quorum. */
  readonly isStale?: () => boolean;
  /** It turns true when a followed workload gets more instances. */
  prefixed: boolean;
}

const againMs = 1_000;
const lineCharsMax = 1024 * 1024;

/** Tabs and colours pass. Other controls could rewrite the screen, or make the terminal answer. */
export const forTerminal = (line: string): string =>
  // oxlint-disable-next-line no-control-regex -- the escape that begins a colour
  line.replaceAll(/(\t|\u001B\[[\d;]*m)|[^ -~]/gu, (found, kept?: string) => kept ?? printable(found));

export class PlacementLog {
  readonly instance: InstanceShown;
  hasPrinted = false;
  readonly #context: Context;
  readonly #lines: number | undefined;
  readonly #output: LogOutput;
  readonly #decoder = new StringDecoder();
  #from: LogPosition | undefined;
  #end: StreamEnd | undefined;
  #partialLine = "";
  #finished = false;
  #hasReportedFault = false;

  constructor(context: Context, instance: InstanceShown, lines: number | undefined, output: LogOutput) {
    this.#context = context;
    this.instance = instance;
    this.#lines = lines;
    this.#output = output;
  }

  async print(follow: boolean): Promise<void> {
    const request = { t: "logs", placement: this.instance.placement, lines: this.#lines, from: this.#from, follow } as const;
    const { end, stdout, exited } = await openStream(
      this.#context,
      this.instance,
      { ...request, ...this.#mark() },
      (position) => (this.#from = position),
    );
    this.#end = end;
    this.#hasReportedFault = false;
    if (this.#finished) this.finish();
    for await (const bytes of stdout) {
      this.#write(bytes as Buffer);
      await this.#output.shell.drained();
    }
    await exited;
    if (this.#partialLine !== "") this.#write(Buffer.from("\n"));
  }

  /** Until `finish`. */
  async follow(): Promise<void> {
    for (;;) {
      const isLast = this.#finished;
      try {
        return await this.print(true);
      } catch (error) {
        // Not found: its node has not begun with it yet.
        if (!(error instanceof Failure) || (error.code !== exit.notReady && error.code !== exit.notFound)) throw error;
        if (error.code === exit.notReady && !this.#hasReportedFault)
          this.#output.shell.err(`${error.message}${isLast ? "" : "; still trying"}\n`);
        this.#hasReportedFault = true;
      }
      if (isLast) return;
      await sleep(againMs);
    }
  }

  /** Call when the placement has ended. Closing the stream's input tells the agent to send the rest of the log and stop. */
  finish(): void {
    this.#finished = true;
    void this.#end?.transmit(channels.stdin, []);
  }

  #mark(): { readonly stale?: true } {
    return this.#output.isStale?.() === true ? { stale: true } : {};
  }

  #write(bytes: Buffer): void {
    const { shell, json, prefixed } = this.#output;
    this.hasPrinted ||= bytes.length > 0;
    if (!json && !prefixed && !shell.outIsTerminal) return void process.stdout.write(bytes);
    const lines = (this.#partialLine + this.#decoder.write(bytes)).split(/\r?\n/);
    this.#partialLine = (lines.at(-1) ?? "").length < lineCharsMax ? (lines.pop() ?? "") : "";
    const { name: instance, node, placement } = this.instance;
    const prefix = prefixed ? shell.paint("dim", `${instance} | `) : "";
    const shown = (line: string): string =>
      json
        ? JSON.stringify({ instance, node, placement, line, ...this.#mark() })
        : prefix + (shell.outIsTerminal ? forTerminal(line) : line);
    shell.out(lines.map((line) => `${shown(line)}\n`).join(""));
  }
}
