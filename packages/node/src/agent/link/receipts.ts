/** Which states the cluster has recorded. One frame is under way at a time, and it holds each thing's newest state. */
import { agentFrameBytesMax, receiptsMax, type Frame } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { Epoch } from "@aether/core/internal/kernel/view";
import type { AgentPorts } from "../ports.ts";

const statesBytesMax = agentFrameBytesMax - 1024;

export class Receipts {
  readonly #ports: Pick<AgentPorts, "boot" | "clock" | "log">;
  /** States as JSON, by thing. */
  readonly #recorded = new Map<string, string>();
  #sent: ReadonlyMap<string, string> | null = null;
  /** Things whose state the cluster did not record. They wait for {@link retry}, so that they are not sent in a loop and hold up no others. */
  readonly #failed = new Set<string>();
  /** The first thing whose state found no room in the last frame. It leads the next, so that states which keep changing cannot starve it. */
  #passedOver: string | undefined;
  /** Things whose state fits no frame. The cluster waits for them in vain, so each is a warning, which becomes a finding. */
  readonly #oversized = new Set<string>();
  #sequence = 0;
  /** The cluster raises its generation at a recovery. Its log may then have lost receipts, so all states are sent again. */
  #generation = 0;
  /** The present things that were recorded at least once in this generation. */
  readonly #known = new Set<string>();
  /** The generation in which {@link isComplete} has become true. */
  #completeIn = 0;

  constructor(ports: Pick<AgentPorts, "boot" | "clock" | "log">) {
    this.#ports = ports;
  }

  /** The frame to send now, if any. */
  next(epoch: Epoch, states: Readonly<Record<string, unknown>>): Frame<"receipts"> | null {
    if (this.#sent !== null) return null;
    if (epoch.generation !== this.#generation) for (const kept of [this.#recorded, this.#known]) kept.clear();
    this.#generation = epoch.generation;
    for (const kept of [this.#recorded, this.#known])
      for (const thing of kept.keys()) if (!Object.hasOwn(states, thing)) kept.delete(thing);
    for (const thing of this.#oversized) if (!Object.hasOwn(states, thing)) this.#endWarning(thing);
    const sent = this.#fillFrame(states);
    if (sent.size === 0) return null;
    this.#sent = sent;
    // The clock carries the sequence over a restart of the process.
    this.#sequence = Math.max(this.#sequence + 1, Math.floor(this.#ports.clock.now()));
    const stamp = { epoch, boot: this.#ports.boot, sequence: this.#sequence };
    return { t: "receipts", stamp, states: Object.fromEntries([...sent.keys()].map((thing) => [thing, states[thing]])) };
  }

  recorded({ sequence, things }: Frame<"recorded">): void {
    if (sequence !== this.#sequence) return;
    for (const thing of things) this.#known.add(thing);
    for (const [thing, text] of this.#sent ?? []) {
      if (things.includes(thing)) this.#recorded.set(thing, text);
      else this.#failed.add(thing);
    }
    this.#sent = null;
  }

  retry(): void {
    this.#failed.clear();
  }

  /** Sends the states of these things, or of all, again although they were recorded. */
  forget(things: Iterable<string> = this.#recorded.keys()): void {
    for (const thing of things) this.#recorded.delete(thing);
  }

  /**
   * Whether each thing has had a state recorded in this generation. A recovered cluster places and stops nothing until its agents say so.
   * Once true, it is remembered for the rest of the generation.
   */
  isComplete(generation: number, things: readonly string[]): boolean {
    if (things.every((thing) => generation === this.#generation && this.#known.has(thing))) this.#completeIn = generation;
    return this.#completeIn === generation;
  }

  /** A new session knows nothing of the frame under way. */
  restart(): void {
    this.#sent = null;
    this.retry();
  }

  /** The unrecorded states that fit one frame, as JSON by thing. */
  #fillFrame(states: Readonly<Record<string, unknown>>): ReadonlyMap<string, string> {
    const things = Object.keys(states);
    const passedOverAt = things.indexOf(this.#passedOver ?? "");
    if (passedOverAt > 0) things.unshift(...things.splice(passedOverAt, 1));
    this.#passedOver = undefined;
    const sent = new Map<string, string>();
    let room = statesBytesMax;
    for (const thing of things) {
      const text = JSON.stringify(states[thing]);
      if (text === this.#recorded.get(thing) || this.#failed.has(thing)) continue;
      const bytes = Buffer.byteLength(`"${thing}":${text},`);
      if (bytes > statesBytesMax) {
        this.#warnOfSize(thing, bytes);
        // A return to the recorded state must pass this check too, which ends the warning.
        this.#recorded.delete(thing);
        continue;
      }
      this.#endWarning(thing);
      if (bytes > room) this.#passedOver ??= thing;
      if (bytes > room || sent.size === receiptsMax) continue;
      room -= bytes;
      sent.set(thing, text);
      // If the answer is lost, nobody knows which of the two states the row has.
      this.#recorded.delete(thing);
    }
    return sent;
  }

  #warnOfSize(thing: string, bytes: number): void {
    if (this.#oversized.has(thing)) return;
    this.#oversized.add(thing);
    const why = `its state of ${Math.ceil(bytes / 1024)} KiB is too large to report, so the cluster has an older one`;
    this.#ports.log.warn("state-too-large", { task: thing, why });
  }

  #endWarning(thing: string): void {
    if (this.#oversized.delete(thing)) this.#ports.log.info("state-fits", { task: thing });
  }
}
