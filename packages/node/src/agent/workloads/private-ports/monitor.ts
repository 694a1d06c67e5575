/**
 * Tells at once when a table is deleted, as by `nft flush ruleset`. A table with `flags owner` would outlast a flush, but the kernel then
 * refuses the whole reload of a firewall whose file was saved with `nft list ruleset`.
 */
import { spawn, type ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { maskedDescriptors } from "../runtime/processes.ts";
import { toolEnvironment } from "../runtime/tool.ts";

export class TableMonitor {
  readonly #nft: readonly string[];
  #child: ChildProcess | undefined;

  /** `nft` is the command that runs nft. */
  constructor(nft: readonly string[]) {
    this.#nft = nft;
  }

  /** Does nothing while the monitor runs. Call it again and again, so that one that has ended is replaced. */
  start(table: string, onDeleted: () => void): void {
    if (this.#child !== undefined) return;
    // The agent's unit lets its children live on, so the kernel must end this one with the agent.
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...this.#nft, "monitor", "destroy", "tables"], {
      env: toolEnvironment(),
      stdio: ["ignore", "pipe", "ignore", ...maskedDescriptors()],
    });
    this.#child = child;
    const forget = (): void => {
      if (this.#child === child) this.#child = undefined;
    };
    child.on("error", forget).on("exit", forget).unref();
    // A process that is out of descriptors gets no pipe.
    if (!child.stdout) return;
    (child.stdout as Socket).unref();
    createInterface(child.stdout).on("line", (line) => {
      if (line.includes(table)) onDeleted();
    });
  }

  stop(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }
}
