/** The cluster as the installer sees it: calls that are repeated over all members, for a limited time. */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { CallAnswer, CallName, CallRequest } from "@aether/core/internal/metal/install-protocol/calls";
import { isPassing, isRefused, type CallRefusal, type InstallClient } from "./client.ts";

export class Refused extends Error {
  readonly refusal: CallRefusal;

  constructor(refusal: CallRefusal) {
    super([refusal.message, refusal.hint].filter(Boolean).join("; "));
    this.refusal = refusal;
  }
}

export interface ClusterPorts {
  readonly client: Pick<InstallClient, "call" | "download">;
  readonly announcement: () => Promise<CallRequest<"announce">>;
  /** Told why a call is repeated, and how often it has been. */
  readonly onRetry: (refusal: CallRefusal, tries: number) => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

/** About ten minutes, when members refuse at once. */
const triesMax = 100;
/** Two hours for the calls of an attempt. Without them the cluster never sees the attempt end, so an installer that gives one up reboots. */
const attemptTriesMax = 1_200;
const attemptCalls = new Set<CallName>(["begin", "step", "certify", "receipt"]);
export const pauseMs = (tries: number, maxMs = 8_000): number => (0.5 + Math.random() / 2) * backoffMs(250, tries, maxMs);

export class Cluster {
  /** What the cluster calls this machine, once it has answered. */
  machine: string | null = null;
  readonly #ports: ClusterPorts;

  constructor(ports: ClusterPorts) {
    this.#ports = ports;
  }

  /** Rejects with {@link Refused}. */
  call = <N extends CallName>(name: N, request: CallRequest<N>): Promise<CallAnswer<N>> =>
    this.#persist(() => this.#ports.client.call(name, request), attemptCalls.has(name) ? attemptTriesMax : triesMax);

  /** All `bytes` of an artifact. A broken transfer goes on where it stopped, at any member. */
  async *download(digest: string, bytes: number): AsyncGenerator<Buffer> {
    for (let offset = 0, tries = 0; offset < bytes; tries++) {
      const from = offset;
      const body = await this.#persist(() => this.#ports.client.download(digest, from));
      try {
        for await (const chunk of body as AsyncIterable<Buffer>) {
          offset += chunk.length;
          yield chunk;
        }
      } catch {
        // Asked for again.
      }
      if (offset > from) tries = 0;
      else if (tries >= 8) throw new Error(`the download of the system breaks off at byte ${offset} of ${bytes}`);
      else await this.#ports.sleep(pauseMs(tries));
    }
  }

  /** Repeats a call while its refusal is temporary. It announces the machine first, and again when a member no longer knows this boot. */
  async #persist<T extends object>(attempt: () => Promise<T | CallRefusal>, limit = triesMax): Promise<T> {
    let needsAnnounce = this.machine === null;
    for (let tries = 0; ; tries++) {
      const unannounced = needsAnnounce ? await this.#announce() : null;
      const answer = unannounced ?? (await attempt());
      if (!isRefused(answer)) return answer;
      const isForgotten: boolean = unannounced === null && !needsAnnounce && answer.reason === "unauthenticated";
      needsAnnounce = isForgotten || unannounced !== null;
      if (isForgotten) continue;
      if (!isPassing(answer) || tries >= limit) throw new Refused(answer);
      await this.#ports.onRetry(answer, tries);
      await this.#ports.sleep(pauseMs(tries));
    }
  }

  async #announce(): Promise<CallRefusal | null> {
    const answer = await this.#ports.client.call("announce", await this.#ports.announcement());
    if (isRefused(answer)) return answer;
    this.machine = answer.machine;
    return null;
  }
}
