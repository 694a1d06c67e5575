/**
 * Makes one volume's device follow its order, and reports on it. It does no I/O of its own.
 *
 * Invariant: a report names an order only if the device was read after all actions of earlier orders, and after that order was seen.
 */
import type { CopyOrder, DrbdReport, LinkReport } from "@aether/core/internal/storage/drbd/order";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import type { AgentPorts } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { connectionTo, isInSync, listActions, mayBePrimary, needsToBeAlone, otherCopies, ownCopy } from "./actions.ts";
import type { Situation } from "./actions.ts";
import type { Action, Device, DeviceState } from "./device.ts";

export interface FollowerPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly onChange: () => void;
}

/** The kernel's events wake it too. */
const pollMs = { calm: 60_000, busy: 5_000 };
/** DRBD gives a connection up by itself if the peer's data or secret is foreign, so even a `connect` that succeeds is not repeated at once. */
const retryMs: Partial<Record<Action["do"], number>> = { connect: 10_000, attach: 30_000, prepare: 30_000 };
const shortRetryMs = 2_000;
/** The latency is a mean over `sampleMs`. The copy then rests, but it always gets a third of the time. */
const backOff = { sampleMs: 5_000, restMs: 10_000 };
const actionsMax = 32;

const keyOf = (action: Action): string => ("slot" in action ? `${action.do} ${action.slot}` : action.do);

export class Follower {
  /** Null while the volume has one copy. */
  report: DrbdReport | null = null;
  readonly #ports: FollowerPorts;
  readonly #id: string;
  readonly #device: Device;
  readonly #memory = {
    doneSince: null as number | null,
    settings: null as string | null,
    splitBrains: new Set<number>(),
    verifications: new Map<number, { readonly of: number; readonly connectionChanges: number; hasPassed: boolean }>(),
    isBackingOff: false,
  };
  readonly #failures = new Map<string, { readonly notBefore: number; readonly why: string | null }>();
  #order: VolumeOrder | undefined;
  #seen: Situation | undefined;
  #sample: (DeviceState["writes"] & { readonly at: number }) | undefined;
  readonly #queue = new OneAtATime();
  #isQueued = false;
  #isDemoting = false;
  #cancelPoll: (() => void) | undefined;

  constructor(ports: FollowerPorts, id: string, device: Device) {
    this.#ports = ports;
    this.#id = id;
    this.#device = device;
  }

  /** Whether the device may be opened for writing now, by the newest order. */
  get isOpen(): boolean {
    const seen = this.#seen;
    return seen !== undefined && seen.order.index === this.#order?.index && mayBePrimary(seen) && seen.state?.isPrimary === true;
  }

  /** Without an order it leaves the device as it is. */
  obey(order: VolumeOrder | undefined): void {
    if (JSON.stringify(order) === JSON.stringify(this.#order)) return;
    if (order?.index !== this.#order?.index) {
      this.#memory.splitBrains.clear();
      this.#failures.clear();
    }
    this.#order = order;
    if (order === undefined) this.report = null;
    this.wake();
  }

  /** Null: with its only peer. */
  noteSplitBrain(slot: number | null): void {
    const peers = this.#seen === undefined ? [] : otherCopies(this.#seen).filter(({ state }) => state !== "leaving");
    for (const peer of peers) if (slot === null || slot === peer.slot) this.#memory.splitBrains.add(peer.slot);
    this.wake();
  }

  wake(): void {
    this.#cancelPoll?.();
    if (this.#isQueued || this.#order === undefined) return;
    this.#isQueued = true;
    void this.exclusively(async () => {
      this.#isQueued = false;
      const isCalm = await this.#pass().catch((error: unknown) => this.#warn("read", reasonOf(error)));
      this.#cancelPoll?.();
      this.#cancelPoll = this.#ports.clock.after(isCalm === true ? pollMs.calm : pollMs.busy, () => this.wake());
    });
  }

  /** Runs work on the device between two passes. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(work);
  }

  /** Resolves with whether nothing is left to do or to watch. */
  async #pass(): Promise<boolean> {
    for (let count = 0; count < actionsMax; count++) {
      const order = this.#order;
      if (order === undefined) return true;
      const at = (this.#seen = { node: this.#ports.node, order, state: await this.#device.read(order.drbd) });
      this.#followVerifications(at);
      this.#followLatency(at);
      const actions = [...listActions(at, this.#memory)];
      const now = this.#ports.clock.now();
      const isDue = (action: Action): boolean =>
        (action.do !== "demote" || !this.#isDemoting) && (this.#failures.get(keyOf(action))?.notBefore ?? 0) <= now;
      const action = actions.find(isDue);
      if (action === undefined) {
        this.#publish(at, actions);
        return actions.length === 0 && (at.state?.connections ?? []).every(({ activity }) => activity === "none");
      }
      if (action.do === "demote") this.#demote(at);
      else await this.#perform(at, action);
    }
    return false;
  }

  /** An unmount writes, and so can freeze with the device. The passes must go on to end that. */
  #demote(at: Situation): void {
    this.#isDemoting = true;
    void this.#perform(at, { do: "demote" }).then(() => {
      this.#isDemoting = false;
      this.wake();
    });
  }

  async #perform(at: Situation, action: Action): Promise<void> {
    const key = keyOf(action);
    const memory = this.#memory;
    const notBefore = (): number => this.#ports.clock.now() + (retryMs[action.do] ?? shortRetryMs);
    try {
      await this.#device.perform(action);
    } catch (error) {
      if (this.#failures.get(key)?.why !== reasonOf(error)) this.#warn(key, reasonOf(error));
      return void this.#failures.set(key, { notBefore: notBefore(), why: reasonOf(error) });
    }
    this.#ports.log.info("drbd", { volume: this.#id, did: key, index: at.order.index });
    if (action.do === "connect") this.#failures.set(key, { notBefore: notBefore(), why: null });
    else this.#failures.delete(key);
    if (action.do === "prepare" || action.do === "delete") memory.doneSince = ownCopy(at)?.since ?? null;
    if (action.do === "configure") memory.settings = JSON.stringify(action.settings);
    if (action.do === "attach" || action.do === "connect") memory.settings = null;
    if (action.do !== "verify") return;
    const of = otherCopies(at).find(({ slot }) => slot === action.slot)?.verification ?? 0;
    memory.verifications.set(action.slot, { of, connectionChanges: at.state?.connectionChanges ?? 0, hasPassed: false });
  }

  /** One that a broken connection has cut short ends as one that has passed does. So any change of a connection makes it begin again. */
  #followVerifications(at: Situation): void {
    const { verifications } = this.#memory;
    for (const [slot, begun] of verifications) {
      const peer = otherCopies(at).find((copy) => copy.slot === slot && copy.verification === begun.of);
      const link = peer && connectionTo(at, peer);
      const isWhole = link?.isConnected === true && at.state?.connectionChanges === begun.connectionChanges;
      if (peer === undefined || (!isWhole && !begun.hasPassed)) verifications.delete(slot);
      else begun.hasPassed ||= link?.activity === "none" && isInSync(at, peer);
    }
  }

  #followLatency({ order, state }: Situation): void {
    const now = this.#ports.clock.now();
    const last = this.#sample;
    const memory = this.#memory;
    if (state === null || (last !== undefined && now < last.at + (memory.isBackingOff ? backOff.restMs : backOff.sampleMs)))
      return;
    const count = state.writes.count - (last?.count ?? Infinity);
    const isSlow = count > 0 && (state.writes.ms - (last?.ms ?? 0)) / count > (order.drbd?.limits.maxLatencyMs ?? Infinity);
    memory.isBackingOff = isSlow && !memory.isBackingOff;
    this.#sample = { ...state.writes, at: now };
  }

  #publish(at: Situation, left: readonly Action[]): void {
    const { order, state } = at;
    const own = ownCopy(at);
    if (own === undefined || this.#order === undefined) return void (this.report = null);
    const isDone = this.#memory.doneSince === own.since;
    // These two are carried out when the disk is as the log expects it: empty, or gone.
    const ordered = { preparing: isDone ? "inconsistent" : "missing", leaving: isDone ? "missing" : "inconsistent" } as const;
    const [why] = left.flatMap((action) => this.#failures.get(keyOf(action))?.why ?? []);
    const report: DrbdReport = {
      index: order.index,
      isPrimary: state?.isPrimary ?? false,
      needsToBeAlone: needsToBeAlone(at),
      disk: own.state === "preparing" || own.state === "leaving" ? ordered[own.state] : (state?.disk ?? "missing"),
      type: state?.type ?? null,
      links: otherCopies(at).map((copy) => this.#linkTo(at, copy)),
      fault: why?.slice(0, 500).toWellFormed() ?? null,
    };
    if (JSON.stringify(report) === JSON.stringify(this.report)) return;
    this.report = report;
    this.#ports.onChange();
  }

  #linkTo(at: Situation, copy: CopyOrder): LinkReport {
    const { node, slot } = copy;
    const link = connectionTo(at, copy);
    if (link?.isConnected !== true) return { node, state: this.#memory.splitBrains.has(slot) ? "split-brain" : "lost" };
    const verification = this.#memory.verifications.get(slot);
    if (isInSync(at, copy))
      return { node, state: "in-sync", ...(verification?.hasPassed === true && { verified: verification.of }) };
    const isLevel = at.state?.disk === "usable" && link.isPeerUpToDate && ["none", "verifying"].includes(link.activity);
    // Each new report is an entry in the log, so progress has steps of 5 %.
    const percent = 5 * Math.max(0, Math.floor(20 * (1 - link.outOfSyncBytes / at.order.sizeBytes)));
    return isLevel ? { node, state: "differs" } : { node, state: "syncing", percent };
  }

  #warn(step: string, why: string): void {
    this.#ports.log.warn("drbd-failed", { volume: this.#id, step, why });
  }
}
