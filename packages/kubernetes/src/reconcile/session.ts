/** One access file's connection to Aether, which all namespaces with that file share. Its feed wakes what an event is about. */
import { eventCatalog } from "@aether/core/internal/catalog";
import type { Entry } from "@aether/core/internal/api/operations";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { isRefused, type Aether } from "../aether/client.ts";
import { AetherError } from "../aether/connection.ts";
import { log } from "../base/log.ts";
import { pause, retryMs } from "../base/pause.ts";
import { refusalText, unknown, type Outcome } from "./outcome.ts";
import { topic, type Topics } from "./topics.ts";

/** An election, or the restart of a member, is shorter than this and changes no status. */
const outageMs = 10_000;
/** What each of several members gets at the first attempt, so that one that hangs does not use up {@link outageMs}. */
const firstAnswerMs = 2_500;

const isFinal = (error: unknown): boolean => isRefused(error, "unauthenticated");

export class Session {
  readonly aether: Aether;
  readonly namespaces = new Set<string>();
  /** Passes run only while the feed is open. So none misses a change, and a cluster that is away holds up no other. */
  isOpen = false;
  /** What objects say after it has not been open for a while. */
  fault: Outcome | undefined;
  #outage: NodeJS.Timeout | undefined;
  /** Of the attempts since the feed was last open. */
  #lastError: unknown;
  readonly #topics: Topics;
  readonly #closing = new AbortController();

  constructor(aether: Aether, topics: Topics) {
    this.aether = aether;
    this.#topics = topics;
    void this.#run(this.#closing.signal);
  }

  close(): void {
    this.#closing.abort();
    this.aether.close();
  }

  async #run(signal: AbortSignal): Promise<void> {
    let failures = 0;
    this.#awaitOutage();
    while (!signal.aborted) {
      try {
        await this.#probe(signal);
        const onOpen = (): void => {
          clearTimeout(this.#outage);
          this.isOpen = true;
          this.fault = undefined;
          this.#lastError = undefined;
          failures = 0;
          this.#wakeAll();
        };
        await this.aether.follow(onOpen, (entry) => this.#publish(entry), signal);
      } catch (error) {
        if (!this.isOpen) this.#lastError = error;
        if (!signal.aborted && !this.isOpen && (isFinal(error) || this.fault !== undefined)) this.#fail(error);
      }
      if (this.isOpen) {
        this.isOpen = false;
        this.#awaitOutage();
      }
      await pause(retryMs(failures++), signal);
    }
    clearTimeout(this.#outage);
  }

  /** A timer reports the outage, because members that hang take a minute to let a request fail. */
  #awaitOutage(): void {
    const silence = new AetherError("not_ready", `no member answers within ${outageMs / 1_000} s`, "see: aether cluster status");
    this.#outage = setTimeout(() => {
      this.#fail(this.#lastError ?? silence);
      // An object gets its next pass, which reports the outage, only when the pass that waits for those members has ended.
      this.aether.abortRequests();
    }, outageMs).unref();
  }

  /** A member without a leader opens a feed too, but answers no list. */
  async #probe(signal: AbortSignal): Promise<void> {
    const isHurried = this.#lastError === undefined && this.aether.access().endpoints.length > 1;
    const options = { signal, ...(isHurried && { timeoutMs: firstAnswerMs }) };
    await this.aether.cluster.level(options);
    await this.aether.tenants.list({ query: { limit: 1 }, signal });
  }

  /** The first message stands for the whole outage: each new one would be written to every object. */
  #fail(error: unknown): void {
    const reason = isFinal(error) ? "CredentialsRefused" : "AetherUnreachable";
    if (this.fault?.reason === reason) return;
    this.fault = unknown(reason, error instanceof AetherError ? refusalText(error) : errorText(error));
    log("warn", reason, { credentials: this.aether.access().name, message: this.fault.message });
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const namespace of this.namespaces) this.#topics.publish(topic.credentials(namespace));
  }

  #publish({ events }: Entry): void {
    for (const { type, id } of events as readonly DomainEvent[]) {
      this.#topics.publish(topic.thing(id));
      this.#topics.publish(topic.noun(eventCatalog.get(type)?.noun ?? ""));
    }
  }
}
