/** Events for `kubectl describe`. They are a courtesy: what is too many, or cannot be written, is dropped. */
import { randomBytes } from "node:crypto";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { log } from "../base/log.ts";
import { pause } from "../base/pause.ts";
import { hasStatus, type KubeClient, type Written } from "../kube/client.ts";
import { events, type KubeObject } from "../kube/objects.ts";

const waitingMax = 200;
const gapMs = 100;

export class Recorder {
  readonly #waiting: Written[] = [];
  readonly #kube: KubeClient;
  readonly #signal: AbortSignal;

  constructor(kube: KubeClient, signal: AbortSignal) {
    this.#kube = kube;
    this.#signal = signal;
  }

  record({ apiVersion, kind, metadata }: KubeObject, type: "Normal" | "Warning", reason: string, message: string): void {
    const { name, namespace, uid } = metadata;
    log(type === "Normal" ? "info" : "warn", reason, { kind, namespace, name, message });
    if (this.#waiting.length >= waitingMax) return;
    const now = new Date().toISOString();
    this.#waiting.push({
      // Those of objects without a namespace belong into `default`.
      metadata: {
        namespace: namespace ?? "default",
        name: `${name.slice(0, 200).replace(/[.-]+$/, "")}.${randomBytes(8).toString("hex")}`,
      },
      involvedObject: { apiVersion, kind, name, namespace, uid },
      type,
      reason,
      message: message.slice(0, 1_000).toWellFormed(),
      source: { component: "aether-operator" },
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1,
    });
    if (this.#waiting.length === 1) void this.#send();
  }

  async #send(): Promise<void> {
    for (let [event] = this.#waiting; event !== undefined && !this.#signal.aborted; [event] = this.#waiting) {
      await this.#kube.create(events, event).catch((error: unknown) => {
        // A namespace that is being deleted takes nothing new.
        if (!hasStatus(error, 404) && !errorText(error).includes("being terminated"))
          log("warn", "event-not-written", { error: errorText(error) });
      });
      await pause(gapMs, this.#signal);
      this.#waiting.shift();
    }
  }
}
