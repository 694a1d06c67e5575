/** A model of the connections of one migration. The two agents carry the bytes, so the link ends with either, and stalls with either. */
import type { Scene } from "../cluster/agents/scene.ts";
import type { SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Guest } from "./guest.ts";

export class Link {
  readonly target: Guest;
  /** Resolves in the target's process. */
  readonly sent = Promise.withResolvers<void>();
  isBroken = false;
  /** A QEMU that has begun to load memory exits when its stream ends early. */
  carriesMemory = false;
  readonly #scene: Scene;
  readonly #ends: { readonly simHost: SimHost; readonly clock: WorkHost["clock"]; readonly fail: (error: Error) => void }[] = [];

  constructor(scene: Scene, target: Guest) {
    this.#scene = scene;
    this.target = target;
  }

  get isStalled(): boolean {
    return !this.isBroken && (this.#cutMs > 0 || this.#ends.some(({ simHost }) => simHost.process?.paused === true));
  }

  /** The target joins first. Rejects when this end learns that the link has broken. */
  join(simHost: SimHost, clock: WorkHost["clock"], signal: AbortSignal): Promise<never> {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#ends.push({ simHost, clock, fail: reject });
    simHost.process?.onDeath(() => this.break());
    signal.addEventListener("abort", () => this.break());
    return promise;
  }

  reportSent(): void {
    this.#ends[0]?.clock.after(1, () => this.sent.resolve());
  }

  /** A peer that has lost power sends no reset, so some breaks are noticed late. */
  break(): void {
    if (this.isBroken) return;
    this.isBroken = true;
    const draw = this.#scene.cluster.stream("migrations/links");
    const ms = this.#cutMs + draw.around(this.#scene.hasFaults ? draw.pick([2, 2, 20_000]) : 2);
    for (const { clock, fail } of this.#ends) clock.after(ms, () => fail(new Error("the connection broke off")));
    if (this.carriesMemory && this.target.state === "inmigrate") this.target.kill();
  }

  get #cutMs(): number {
    const { now } = this.#scene.cluster.world;
    return Math.max(0, ...this.#ends.flatMap(({ simHost: { cutUntil } }) => [cutUntil.in - now, cutUntil.out - now]));
  }
}
