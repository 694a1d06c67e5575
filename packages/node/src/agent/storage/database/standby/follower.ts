/**
 * The standby's agent. The standby's data lies where the volume would lie on this node, on the volume's driver and within its limit, so a
 * promotion moves nothing. The note `standby-data` says that it is not the volume. The replicator sets that first (leftovers.ts).
 *
 * One **attempt** makes a first copy, or runs the standby's server until that ends, the service changes, or it is promoted.
 * Invariant: data is given up only for another `standbyId`, so the log has heard of that before.
 */
import { once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { StandbyOrder, StandbyReport } from "@aether/core/internal/storage/standby/order";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import { claimEpoch } from "../../drivers/epoch-mark.ts";
import { engineOf } from "../engines.ts";
import { inDataFolder, pathOf } from "../servers.ts";
import type { RunningStandby, StandbyEngine } from "../standby-engine.ts";
import { Alarm } from "./alarm.ts";
import { makeFolders } from "./folders.ts";
import { greet, PrimaryAway, type Greeting } from "./link.ts";
import { forkedData, isLineageOf, obsoleteData, openVolume, partialData } from "./notes.ts";
import type { Instruction, StandbyPorts } from "./ports.ts";
import { withSession, type Session } from "./session.ts";
import { SteadyFault } from "./steady-fault.ts";

const retryMs = { min: 500, max: 10_000 };
/** A copy that fails, as on a full disk, loads the primary and fills that disk each time. */
const copyRetryMsMax = 300_000;
const greetingMs = 10_000;
/** Between two updates, which run a program, while the primary's description stays the same. */
const updateMs = 60_000;
/** A primary that restarts is away for a while, and that is no fault. */
const awayMs = 20_000;
/** A server that asks for log which the primary does not have is sent away, twice a second. A new password arrives sooner than this. */
const refusalsMax = 80;
/** After so many ends of the server in a row, while the primary answers, the data counts as damaged. */
const crashesMax = 5;
const promotionAttemptsMax = 3;

export class Follower {
  readonly #ports: StandbyPorts;
  readonly #volume: string;
  readonly #closing = new AbortController();
  readonly #alarm = new Alarm();
  /** Ends what waits for the primary. */
  readonly #promoting = new AbortController();
  readonly #promotion = Promise.withResolvers<void>();
  readonly #loop: Promise<void>;
  #instruction: Instruction;
  /** Ends the attempt under way. */
  #attempt = new AbortController();
  #state: Omit<StandbyReport, "round"> = { link: "behind", fault: null };
  readonly #steadyFault = new SteadyFault(() => this.#ports.onChange());
  #crashes = 0;
  /** No server has come up on the new copy yet. What stops it would stop the next copy's too, so its ends do not count as damage. */
  #isUntried = false;
  #greetedAt = performance.now();

  /** One follower has one `standbyId`. It begins when `earlier` has ended. */
  constructor(ports: StandbyPorts, volume: string, instruction: Instruction, earlier: Promise<unknown>) {
    this.#ports = ports;
    this.#volume = volume;
    this.#instruction = instruction;
    this.#promotion.promise.catch(() => undefined);
    this.#loop = earlier.then(() => this.#run());
  }

  get instruction(): Instruction {
    return this.#instruction;
  }

  get order(): StandbyOrder {
    return this.#instruction.order;
  }

  get report(): StandbyReport {
    return { round: this.order.round, ...this.#state, fault: this.#steadyFault.choose(this.#state.fault) };
  }

  obey(instruction: Instruction): void {
    const before = this.order;
    this.#instruction = instruction;
    if (isDeepStrictEqual(before, this.order)) return;
    if (!isDeepStrictEqual(before.instance, this.order.instance) && !this.#isPromoting) this.#attempt.abort();
    this.#alarm.ring();
  }

  /** Resolves when the data is promoted, and no server runs on it. There is no way back. */
  promote(): Promise<void> {
    this.#promoting.abort();
    this.#alarm.ring();
    return this.#promotion.promise;
  }

  close(): Promise<void> {
    this.#closing.abort();
    this.#attempt.abort();
    return this.#loop;
  }

  get #isPromoting(): boolean {
    return this.#promoting.signal.aborted;
  }

  get #isCopying(): boolean {
    return this.#state.percent !== undefined;
  }

  get #isPreparing(): boolean {
    return this.order.switchover !== null && this.order.switchover !== this.#state.preparedFor;
  }

  get #engine(): StandbyEngine {
    const { standby } = engineOf(this.order.database);
    if (standby === undefined) throw new Error(`this agent has no standby for ${this.order.database.engine}`);
    return standby;
  }

  #set(changes: Partial<StandbyReport>): void {
    const state = { ...this.#state, ...changes };
    if (isDeepStrictEqual(state, this.#state)) return;
    if (state.fault !== null && state.fault !== this.#state.fault)
      this.#ports.log.warn("standby-stuck", { volume: this.#volume, why: state.fault });
    this.#state = state;
    this.#ports.onChange();
  }

  async #run(): Promise<void> {
    const closing = this.#closing.signal;
    let faults = 0;
    let failedPromotions = 0;
    while (!closing.aborted) {
      this.#attempt = new AbortController();
      const { signal } = this.#attempt;
      const beganAt = performance.now();
      try {
        if ((await this.#follow(signal)) === "promoted") return;
      } catch (error) {
        if (signal.aborted) continue;
        if (this.#isPromoting && ++failedPromotions === promotionAttemptsMax) return this.#promotion.reject(error);
        this.#reportFault(error);
        const hasWorked = !this.#isCopying && performance.now() - beganAt > updateMs;
        faults = error instanceof PrimaryAway || hasWorked ? 0 : faults + 1;
      }
      const pauseMs = backoffMs(retryMs.min, faults, this.#isCopying ? copyRetryMsMax : retryMs.max);
      await this.#alarm.pause(this.#isPromoting ? 0 : pauseMs, closing);
    }
    this.#promotion.reject(new Error("the standby has ended"));
  }

  #reportFault(error: unknown): void {
    if (this.#isPromoting) return;
    if (!(error instanceof PrimaryAway)) this.#set({ fault: reasonOf(error) });
    else if (error.message === "") this.#set({ fault: null });
    else if (performance.now() - this.#greetedAt > awayMs) this.#set({ fault: reasonOf(error) });
  }

  async #greet(signal: AbortSignal): Promise<Greeting> {
    const greeting = await greet(this.#ports, this.order, AbortSignal.any([signal, this.#promoting.signal]));
    this.#greetedAt = performance.now();
    if (!isLineageOf(greeting.lineage, this.order.standbyId)) throw new PrimaryAway();
    return greeting;
  }

  async #follow(signal: AbortSignal): Promise<"promoted" | void> {
    const { notes, disks, sizeBytes } = await openVolume(this.#ports, this.#volume);
    const noted = await notes.values("standby-data");
    const ours = noted.find((value) => isLineageOf(value, this.order.standbyId));
    const held = ours ?? noted.find((value) => value !== forkedData) ?? "";
    const isOurs = ours !== undefined;
    // A crash at the end of the copy leaves both values, and with this one the instance would not start.
    if (isOurs) await notes.remove("standby-data", partialData);
    const hasCopy = isOurs && (await disks.has(this.#volume));
    const isPromoting = this.#isPromoting;
    if (!hasCopy && isPromoting) throw new Error("the standby has no whole copy of the data");
    if (!hasCopy && isOurs) return this.#set({ link: "needs-copy" });
    if (!hasCopy) return held !== "" && this.#instruction.settled ? this.#makeCopy(held, signal) : undefined;
    if (!isPromoting && (this.#state.link === "needs-copy" || noted.includes(forkedData)))
      return this.#set({ link: "needs-copy" });

    const { path: top } = await disks.attach(this.#volume, sizeBytes, "folder");
    if (isPromoting && (await this.#inData(top, (folder) => this.#engine.isPromoted(folder)))) return this.#endPromotion();
    // Data counts as useless only while the primary answers, since it is otherwise all that is left.
    const greeting = isPromoting ? undefined : await this.#greet(signal);
    if (greeting !== undefined && (greeting.lineage !== held || this.#crashes >= crashesMax))
      return this.#set({ link: "needs-copy" });
    return this.#withSession(top, held, signal, async (session) => {
      const running = await this.#engine.start(session.site, greeting?.description);
      await this.#watch(session, running, held, signal);
      if (!this.#isPromoting) return undefined;
      // The server must get nothing more, or the primary could acknowledge what the promotion has already passed.
      session.cutLink();
      await notes.add("standby-data", forkedData);
      await running.promote();
      return this.#endPromotion();
    });
  }

  #endPromotion(): "promoted" {
    this.#ports.log.info("standby-promoted", { volume: this.#volume });
    this.#promotion.resolve();
    return "promoted";
  }

  /** A copy that breaks off begins again. The volume's snapshots stay. */
  async #makeCopy(held: string, signal: AbortSignal): Promise<void> {
    const { notes, disks, sizeBytes, place } = await openVolume(this.#ports, this.#volume);
    const { lineage, epoch, folders, description } = await this.#greet(signal);
    await claimEpoch(place, epoch);
    const attach = async () => (await disks.attach(this.#volume, sizeBytes, "folder")).path;
    const canFollow = async () => this.#inData(await attach(), (folder) => this.#engine.canFollow(folder, description));
    const needsCopy = held !== obsoleteData || !(await canFollow().catch(() => false));
    this.#ports.log.info("standby-begun", { volume: this.#volume, from: needsCopy ? "a new copy" : "its former data" });
    if (needsCopy) {
      this.#set({ percent: 0 });
      await notes.set("standby-data", partialData);
      await disks.replace(this.#volume, sizeBytes, "folder", ({ path }) => makeFolders(path, this.order.database.path, folders));
      const onPercent = (percent: number): void => this.#set({ percent: percent - (percent % 10) });
      await this.#withSession(await attach(), lineage, signal, ({ site }) => this.#engine.seed(site, description, onPercent));
    }
    await this.#inData(await attach(), (folder) => this.#engine.adopt(folder, description));
    await notes.set("standby-data", lineage);
    this.#isUntried = needsCopy;
    this.#state = { link: "behind", fault: null };
    this.#ports.onChange();
    this.#alarm.ring();
  }

  /** Resolves when the server is to be promoted or started again, or its data is of no more use. A promotion waits for no update or checkpoint. */
  async #watch(session: Session, running: RunningStandby<unknown>, lineage: string, signal: AbortSignal): Promise<void> {
    const over = new AbortController();
    const ending = AbortSignal.any([signal, over.signal, this.#promoting.signal]);
    const crash = running.ended.then((why) => {
      if (ending.aborted) return;
      if (!this.#isUntried) this.#crashes++;
      throw new Error(`its server has ended: ${why}`);
    });
    try {
      if (!ending.aborted) await Promise.race([once(ending, "abort"), crash, this.#keepUp(session, running, lineage, ending)]);
      signal.throwIfAborted();
    } finally {
      over.abort();
    }
  }

  async #keepUp(session: Session, running: RunningStandby<unknown>, lineage: string, signal: AbortSignal): Promise<void> {
    const { site, countRefusals } = session;
    let updated: { readonly description: unknown; readonly at: number } | undefined;
    for (
      ;
      !signal.aborted;
      await this.#alarm.pause(updated === undefined || this.#isPreparing ? retryMs.min : greetingMs, signal)
    ) {
      const isRefused = countRefusals() >= refusalsMax;
      if (!isRefused && (await this.#engine.readRun(site.folder.onNode))?.phase !== "ready") continue;
      const greeting = await this.#greet(signal).catch((error: unknown) => this.#reportFault(error));
      if (greeting === undefined) continue;
      if (greeting.lineage !== lineage || isRefused) return this.#set({ link: "needs-copy" });
      const { description } = greeting;
      if (
        updated === undefined ||
        !isDeepStrictEqual(description, updated.description) ||
        performance.now() - updated.at > updateMs
      ) {
        if (await running.update(description)) return;
        this.#isUntried = false;
        if (updated !== undefined) this.#crashes = 0;
        updated = { description, at: performance.now() };
      }
      this.#set({ fault: null });
      // A switchover takes the newest settings along.
      const { switchover } = greeting;
      if (switchover === null || switchover !== this.order.switchover || !this.#isPreparing) continue;
      await this.#engine.flush(site);
      this.#set({ preparedFor: switchover });
    }
  }

  #inData<T>(top: string, work: (folder: string) => Promise<T>): Promise<T> {
    return inDataFolder(top, this.order.database.path, (folder) => work(pathOf(folder)));
  }

  #withSession<T>(top: string, lineage: string, signal: AbortSignal, work: (session: Session) => Promise<T>): Promise<T> {
    const request = { volume: this.#volume, top, order: () => this.order, lineage, socketName: this.#engine.socketName, signal };
    return withSession(this.#ports, request, work);
  }
}
