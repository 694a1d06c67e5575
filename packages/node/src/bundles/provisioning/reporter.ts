/**
 * Writes the progress of one provisioning into the log, and notices when the log has ended it. A report that finds no leader is left out,
 * and the push goes on: the next report has the newer state.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { FailProvisioning, ReportProvisioning } from "@aether/core/internal/bundles/provisioning/commands";
import type { Phase } from "@aether/core/internal/bundles/provisioning/events";
import { provisionings, reportEveryMs, silentMsMax } from "@aether/core/internal/bundles/provisioning/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { hideSecrets, wholeText } from "@aether/core/internal/kernel/text/hide-secrets";
import type { World } from "@aether/core/internal/kernel/world";
import { waitUntil } from "@aether/system/internal/wait";

export interface ReporterPorts {
  readonly world: () => World;
  /** Resolves with whether the command was decided. */
  readonly submit: (command: Command) => Promise<boolean>;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
  readonly pollMs?: number;
}

export class ProgressReporter {
  readonly #id: string;
  readonly #ports: ReporterPorts;
  /** What the operator has typed. A host can repeat a password in its messages. */
  readonly #secrets: readonly string[];
  #progress: { readonly phase: Phase; readonly text: string } = { phase: "login", text: "" };
  #isOver = false;

  constructor(id: string, ports: ReporterPorts, secrets: readonly string[]) {
    this.#id = id;
    this.#ports = ports;
    this.#secrets = secrets;
  }

  advance(phase: Phase, text: string): void {
    this.#progress = { phase, text: this.#clean(text) };
  }

  /** Resolves when the push is to stop: the provisioning was ended, the member stops, or the others have not heard of it for too long. */
  async follow(): Promise<void> {
    const { world, submit, signal, pollMs = 2_000 } = this.#ports;
    let reported = this.#progress;
    let reportedAt = performance.now();
    for (;;) {
      await sleep(pollMs, undefined, { signal }).catch(() => undefined);
      const silentMs = performance.now() - reportedAt;
      const isEnded = (world().get(provisionings, this.#id)?.row.state ?? "running") !== "running";
      if (this.#isOver || signal.aborted || isEnded || silentMs > silentMsMax) return;
      const progress = this.#progress;
      if (progress.phase === reported.phase && progress.text === reported.text && silentMs < reportEveryMs) continue;
      if (!(await submit(ReportProvisioning.of(this.#id, { ...progress, node: null })))) continue;
      reported = progress;
      reportedAt = performance.now();
    }
  }

  joined(node: string): Promise<void> {
    return this.#finish(ReportProvisioning.of(this.#id, { phase: "report", text: "waiting for the node's agent", node }));
  }

  async failed(why: string, hint: string): Promise<void> {
    // The phase in which it has failed may have begun after the last report.
    await this.#ports.submit(ReportProvisioning.of(this.#id, { ...this.#progress, node: null }));
    await this.#finish(FailProvisioning.of(this.#id, { why: this.#clean(why), hint: this.#clean(hint) }));
  }

  async #finish(command: Command): Promise<void> {
    const { submit, signal, pollMs = 2_000 } = this.#ports;
    this.#isOver = true;
    await waitUntil(async () => signal.aborted || (await submit(command)), silentMsMax, { everyMs: pollMs });
  }

  #clean(text: string): string {
    return hideSecrets(text, this.#secrets, wholeText).replaceAll(/\p{Cc}/gu, " ");
  }
}
