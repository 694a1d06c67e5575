/**
 * The side that volumes leave.
 * Invariant: it is closed to writers before the last pass, and opens again only when a settled view says that the migration is aborted.
 */
import type { MoveRole } from "@aether/core/internal/migration/volume/protocol";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { Unreachable, type Pass } from "./ports.ts";
import { Side } from "./side.ts";

const reportEveryMs = 2_000;
/** A pass that is so short, or no shorter than the one before, leaves little that another could save the last. */
const shortPassMs = 3_000;
const passesMax = 5;
/**
 * So many attempts at a pass may fail in a row, and so many in all. One that has lasted for `steadyMs` may only have been interrupted, and
 * begins a new row while the instance runs. But a large volume also takes that long to meet the same full disk again.
 */
const faultsInRowMax = 6;
const faultsMax = 20;
const steadyMs = 60_000;
/** How long a stopped instance waits for a target that cannot be reached, and a paused guest for the commit. */
const unreachableMs = 120_000;
const pausedMs = 15_000;
/** With less of its lease left, the node has missed a heartbeat's confirmation. */
const leaseLeftMsMin = 5_000;

export class Source extends Side {
  /** Of a mirror, whose target is on this node too. */
  mirrored: Readonly<Record<MoveRole, string>> | undefined;
  #pass = 0;
  #reportAt = 0;

  protected async attempt(signal: AbortSignal): Promise<void> {
    await this.until(() => this.orders.settled, signal);
    await (this.move.mode === "mirror" ? this.#mirror(signal) : this.#copy(signal));
  }

  protected async undo(): Promise<void> {
    if (this.move.mode === "mirror") await this.ports.copier.endMirror(this.move, "source");
    await this.ports.copier.tidy(this.move, "source");
    await this.ports.copier.setClosed(this.move, false);
  }

  protected async conclude(): Promise<void> {
    const { copier } = this.ports;
    // The guest must not write to a copy that an abort after a recovery could still delete.
    if (this.move.mode === "mirror")
      await this.persist(() => copier.adopt(this.move).then(() => copier.endMirror(this.move, "target")));
    await this.verify();
    await this.until(() => this.move.phase === "discarding");
    await this.persist(() => copier.tidy(this.move, "source").then(() => copier.discard(this.move, "source")));
  }

  async #copy(signal: AbortSignal): Promise<void> {
    const { copier, clock } = this.ports;
    const send = (isLast: boolean) =>
      this.#withTarget(signal, async (reach) => {
        if (await copier.isComplete(this.move, reach)) return;
        if (isLast && copier.hasWriter(this.move)) throw new Error("an instance still uses the volume");
        if (isLast || this.move.mode !== "cold") await copier.send(this.move, { isLast, onProgress: this.#onProgress }, reach);
      });
    for (let before = Infinity; this.move.phase === "copying" && this.#pass < passesMax;) {
      const began = clock.now();
      this.#pass += 1;
      await send(false);
      const tookMs = clock.now() - began;
      if (tookMs < shortPassMs || tookMs > 0.8 * before) break;
      before = tookMs;
    }
    this.report({ state: "copied" });
    await this.until(() => this.move.phase === "sealing", signal);
    await copier.setClosed(this.move, true);
    this.#pass += 1;
    // Another receipt would only compete with the commit, unless the pass is long.
    this.#reportAt = clock.now() + reportEveryMs;
    await send(true);
    this.report({ state: "sealed", digest: await copier.seal(this.move, "source", signal) });
  }

  async #mirror(signal: AbortSignal): Promise<void> {
    const { copier, clock } = this.ports;
    // The guest may stand still, and comparing the disks again would take long.
    if (await copier.isClosed(this.move)) throw new Error("its agent has restarted during the switch");
    this.#pass = 1;
    await this.persist(() => copier.mirror(this.move, this.#onProgress, signal), this.#faultCounter(), signal);
    this.report({ state: "copied" });
    // Once it is sealed, only the log can let the guest run again.
    await this.until(() => this.move.phase === "sealing" && this.orders.leaseUntil - clock.now() >= leaseLeftMsMin, signal);
    await copier.setClosed(this.move, true);
    this.mirrored = await copier.sealMirror(this.move, signal);
    this.report({ state: "sealed", digest: this.mirrored.source });
    await this.sleep(pausedMs, signal);
    throw new Error(`the guest has stood still for ${pausedMs / 1_000} s without a commit`);
  }

  /** Repeats the work while the target is away or restarts. A new endpoint means a new agent there, which knows no earlier connection. */
  #withTarget(signal: AbortSignal, work: (reach: AbortSignal) => Promise<void>): Promise<void> {
    const step = (): Promise<void> => {
      const { node, endpoint } = this.move.target;
      if (endpoint === null) return this.until(() => this.move.target.endpoint, signal).then(step);
      const isSame = (): boolean => this.move.target.endpoint === null || this.move.target.endpoint.port === endpoint.port;
      return this.while(isSame, work, signal).catch((error: unknown) => {
        throw isSame() ? error : new Unreachable(`the agent of ${node} has restarted`);
      });
    };
    return this.persist(step, this.#faultCounter(), signal);
  }

  /** Tells each fault, and throws the one that is too many. */
  #faultCounter(): (error: unknown) => void {
    const { clock } = this.ports;
    let faults = 0;
    let faultsInRow = 0;
    let lastAt = clock.now();
    let reachedAt = clock.now();
    return (error) => {
      const isSteady = clock.now() - lastAt > steadyMs;
      const isStopped = this.move.phase !== "copying";
      lastAt = clock.now();
      if (isSteady) {
        faultsInRow = isStopped ? faultsInRow : 0;
        reachedAt = lastAt;
      }
      if (!(error instanceof Unreachable)) {
        faults = faults + 1;
        faultsInRow = faultsInRow + 1;
        reachedAt = lastAt;
      }
      if (faults >= faultsMax || faultsInRow >= faultsInRowMax || (isStopped && lastAt - reachedAt > unreachableMs)) throw error;
      this.report({ state: "working", why: `it tries again: ${reasonOf(error)}`.slice(0, 500).toWellFormed() });
    };
  }

  readonly #onProgress: Pass["onProgress"] = (progress) => {
    const isNewStage = this.move.phase === "copying" && progress.stage !== this.receipt?.progress?.stage;
    if (this.ports.clock.now() < this.#reportAt && !isNewStage) return;
    this.#reportAt = this.ports.clock.now() + reportEveryMs;
    this.report({ state: "working", progress: { ...progress, pass: this.#pass } });
  };
}
