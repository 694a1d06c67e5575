/**
 * The primary's agent, under the rules of core/src/storage/standby/order.ts. It has two loops. The **guard** lets commits wait exactly while the
 * view says so, and notices a silent standby. It uses only files and signals, so nothing in the database can hold it up. The **inspection**
 * runs the database's programs, and makes all the reports that lead towards a promotable standby.
 */
import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { compareEpochs } from "@aether/core/internal/kernel/view";
import {
  mustWait,
  silenceMs,
  type StandbyLink,
  type StandbyOrder,
  type StandbyReport,
} from "@aether/core/internal/storage/standby/order";
import { sendSignal } from "../../../workloads/runtime/processes.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import { readNewestMark } from "../../drivers/epoch-mark.ts";
import type { Server } from "../engine.ts";
import { connectLocally } from "../server-process.ts";
import { useServer } from "../servers.ts";
import { Alarm } from "./alarm.ts";
import { surveyVolume } from "./folders.ts";
import type { Greeting } from "./link.ts";
import { isLineageOf, openVolume } from "./notes.ts";
import type { StandbyPorts } from "./ports.ts";
import { PrimaryLink } from "./primary-link.ts";
import { findRun, inPlace, isAlive, readPhase, type Run } from "./run.ts";
import { SteadyFault } from "./steady-fault.ts";

type Loop = "guard" | "inspection";

const guardMs = 250;
/** Between two inspections: while a report is about to change, after a failure, and otherwise. */
const inspectionMs = { eager: 1_000, failed: 3_000, calm: 20_000 };
/** A checkpoint may take long. */
const inspectionMsMax = 600_000;
/** After the server's start the standby must first connect again. */
const startGraceMs = 2_000;
/** The log that is kept for a standby: a share of the volume's size up to `max`, or `unsized` for a volume without one. */
const retainedBytes = { share: 0.25, max: 16 * 2 ** 30, unsized: 4 * 2 ** 30 };

export class Primary {
  /** There is no order any more, and the server keeps nothing for a standby. */
  isDone = false;
  readonly #ports: StandbyPorts;
  readonly #volume: string;
  readonly #link: PrimaryLink;
  readonly #closing = new AbortController();
  readonly #alarms = { guard: new Alarm(), inspection: new Alarm() };
  readonly #faults: Record<Loop | "link", string | null> = { guard: null, inspection: null, link: null };
  readonly #steadyFault = new SteadyFault(() => this.#ports.onChange());
  readonly #loops: Promise<unknown>;
  #order: StandbyOrder | undefined;
  #run: Run | undefined;
  #linkState: StandbyLink = "behind";
  #roundBeganAt = performance.now();
  #preparedFor: number | undefined;

  constructor(ports: StandbyPorts, volume: string, order: StandbyOrder | undefined) {
    this.#ports = ports;
    this.#volume = volume;
    this.#order = order;
    this.#link = new PrimaryLink(ports, { greeting: () => this.#greeting, connect: () => this.#connect() });
    this.#loops = Promise.all([this.#repeat("guard", () => this.#guard()), this.#repeat("inspection", () => this.#inspect())]);
  }

  get report(): StandbyReport | undefined {
    const { endpoint } = this.#link;
    const { guard, inspection, link } = this.#faults;
    const preparedFor = this.#preparedFor;
    const fields = {
      link: this.#linkState,
      fault: this.#steadyFault.choose(guard ?? inspection ?? link),
      ...(endpoint && { endpoint }),
    };
    return this.#order && { round: this.#order.round, ...fields, ...(preparedFor !== undefined && { preparedFor }) };
  }

  get isServing(): boolean {
    return this.#run !== undefined && isAlive(this.#run);
  }

  /** The agent stores a view before it acts on it, and takes no older one. So no order undoes a later round, also after a restart. */
  obey(order: StandbyOrder | undefined): void {
    const before = this.#order;
    this.#order = order;
    const isNewRound = !isSameRound(before, this.#order);
    if (isNewRound) {
      this.#linkState = "behind";
      this.#roundBeganAt = performance.now();
      this.#alarms.guard.ring();
    }
    if (isNewRound || before?.switchover !== this.#order?.switchover) this.#alarms.inspection.ring();
  }

  /** Within a round nothing follows `needs-copy`, and only that follows `lost`. */
  setLink(seenUnder: StandbyOrder, link: StandbyLink): void {
    const isFinal = this.#linkState === "needs-copy" || (this.#linkState === "lost" && link !== "needs-copy");
    if (!isSameRound(seenUnder, this.#order) || isFinal || link === this.#linkState) return;
    this.#linkState = link;
    this.#ports.log.info("standby-link", { volume: this.#volume, link });
    if (link === "lost") this.#link.dropConnections();
    this.#ports.onChange();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#loops;
    this.#link.close();
  }

  get #greeting(): Greeting | undefined {
    const greeting = this.#run?.isStopping === false ? this.#run.greeting : undefined;
    return isLineageOf(greeting?.lineage, this.#order?.standbyId ?? "") ? greeting : undefined;
  }

  /** `step` resolves with the pause that follows it. */
  async #repeat(loop: Loop, step: () => Promise<number>): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted && !this.isDone) {
      const pauseMs = await step().catch(async (error: unknown) => {
        // A server that stops ends its sessions, and that is no fault.
        const isReady = this.#run !== undefined && (await readPhase(this.#run)) === "ready";
        if (!signal.aborted && (loop === "guard" || isReady)) this.#setFault(loop, reasonOf(error));
        return loop === "guard" ? guardMs : inspectionMs.failed;
      });
      await this.#alarms[loop].pause(pauseMs, signal);
    }
  }

  #setFault(part: Loop | "link", fault: string | null): void {
    if (this.#faults[part] === fault) return;
    this.#faults[part] = fault;
    if (fault !== null) this.#ports.log.warn("standby-stuck", { volume: this.#volume, why: fault });
    this.#ports.onChange();
  }

  async #guard(): Promise<number> {
    const run = await this.#followServer();
    const order = this.#order;
    if (run !== undefined && order !== undefined && mustWait(order) && this.#isSilent(run)) this.setLink(order, "lost");
    if (run !== undefined) await this.#setAwaited(run);
    if (order === undefined) this.#link.close();
    else await this.#link.listen(order);
    this.#setFault("guard", null);
    return guardMs;
  }

  #isSilent({ readyAt, isStopping }: Run): boolean {
    return (
      !isStopping && performance.now() - Math.max(this.#link.heardAt, readyAt + startGraceMs, this.#roundBeganAt) > silenceMs
    );
  }

  async #followServer(): Promise<Run | undefined> {
    const known = this.#run;
    const phase = known && (await readPhase(known));
    if (known === undefined || phase === undefined) {
      this.#run = await findRun(this.#ports, this.#volume, this.#order?.instance.workload);
      if (this.#run !== undefined) this.#alarms.inspection.ring();
      return this.#run;
    }
    // With the usual signal of a process the server waits for its clients, and those would hold up the switchover.
    if (phase === "stopping" && !known.isStopping && typeof this.#order?.switchover === "number")
      sendSignal(known.process.pid, "SIGINT");
    known.isStopping = phase === "stopping";
    return known;
  }

  async #setAwaited(run: Run): Promise<void> {
    const order = this.#order;
    const awaited = order !== undefined && mustWait(order) ? order.standbyId : null;
    const isChanged = await inPlace(run.place, (folder) => run.engine.setAwaited(folder, awaited));
    if (!isChanged && run.awaited === awaited) return;
    // Somebody has removed the setting, as ALTER SYSTEM RESET ALL does, and commits may have passed without the standby.
    const wasPromised = run.awaited === awaited || order?.state === "promotable" || this.#linkState === "confirmed";
    if (isChanged && order !== undefined && awaited !== null && wasPromised) this.setLink(order, "lost");
    sendSignal(run.process.pid, "SIGHUP");
    run.awaited = awaited;
    this.#alarms.inspection.ring();
  }

  async #connect(): Promise<Socket | undefined> {
    const run = this.#run;
    if (run === undefined) return undefined;
    try {
      const socket = await connectLocally(run.process, run.socket);
      this.#setFault("link", null);
      return socket;
    } catch (error) {
      if ((await readPhase(run)) === "ready") this.#setFault("link", `its server's socket cannot be reached: ${reasonOf(error)}`);
      return undefined;
    }
  }

  async #inspect(): Promise<number> {
    const run = this.#run;
    const order = this.#order;
    if (run === undefined || run.isStopping) return inspectionMs.calm;
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(inspectionMsMax)]);
    if (order === undefined) {
      if (run.awaited === null) await useServer(this.#ports, run.place, signal, (server) => this.#end(run, server));
      return inspectionMs.calm;
    }
    await useServer(this.#ports, run.place, signal, (server) => this.#inspectServer(run, server, order));
    const isPending = order.state !== "promotable" && this.#linkState === "behind" && this.#faults.inspection === null;
    return isPending ? this.#awaitStandby(run, order).then(() => 0) : inspectionMs.calm;
  }

  /** No program runs each second for a standby that is away. */
  async #awaitStandby(run: Run, order: StandbyOrder): Promise<void> {
    const { signal } = this.#closing;
    const since = performance.now();
    const isCurrent = (): boolean => !signal.aborted && isSameRound(order, this.#order) && run === this.#run;
    while (isCurrent() && performance.now() - since < inspectionMs.calm) {
      await this.#alarms.inspection.pause(inspectionMs.eager, signal);
      if (this.#link.heardAt > since) return;
    }
  }

  /** First what stands in the way, then what the standby needs, and last how far the standby is. */
  async #inspectServer(run: Run, server: Server, order: StandbyOrder): Promise<void> {
    const { notes, place, sizeBytes } = await openVolume(this.#ports, this.#volume);
    const retainedBytesMax =
      sizeBytes === 0 ? retainedBytes.unsized : Math.min(retainedBytes.max, sizeBytes * retainedBytes.share);
    const seen = await run.engine.inspect(server, order.standbyId, retainedBytesMax);
    const { folders, obstacle: ofVolume } = await surveyVolume(run.place.mount.top, run.place.database.path);
    const obstacle = seen.obstacle ?? ofVolume ?? (run.socket === "" ? "its server has no local socket; give it one" : null);
    if (obstacle !== null) {
      this.#setFault("inspection", obstacle);
      return this.setLink(order, mustWait(order) ? "lost" : "behind");
    }

    let [lineage = ""] = await notes.values("standby");
    const isNew = !isLineageOf(lineage, order.standbyId);
    if (isNew ? mustWait(order) : seen.hasLostLog) return this.setLink(order, "needs-copy");
    if (isNew) {
      await run.engine.keepLog(server);
      lineage = `${order.standbyId}.${randomUUID()}`;
      await notes.set("standby", lineage);
    }
    run.greeting = {
      lineage,
      epoch: await readNewestMark(place),
      folders,
      description: seen.description,
      switchover: order.switchover,
    };
    this.#setFault("inspection", null);

    const isHeard = performance.now() - this.#link.heardAt < silenceMs / 2;
    // The guard must have finished the release, or the next round could confirm a setting that it is about to remove.
    const isReleased = run.awaited === null;
    if (!mustWait(order)) return this.setLink(order, seen.isCaughtUp && isHeard && isReleased ? "caught-up" : "behind");
    if (order.state === "promotable" && !seen.isAwaited) return this.setLink(order, "lost");
    const isUnconfirmed = order.state === "awaited" && this.#linkState === "behind" && run.awaited === order.standbyId;
    if (isUnconfirmed && (await run.engine.confirm(server, order.standbyId))) this.setLink(order, "confirmed");
    if (order.switchover === null || order.switchover === this.#preparedFor) return;
    await run.engine.flush(server);
    this.#preparedFor = order.switchover;
    this.#ports.onChange();
  }

  async #end(run: Run, server: Server): Promise<void> {
    const { notes } = await openVolume(this.#ports, this.#volume);
    await run.engine.stopKeepingLog(server);
    await notes.set("standby", null);
    this.isDone = this.#order === undefined;
  }
}

const isSameRound = (one: StandbyOrder | undefined, other: StandbyOrder | undefined): boolean =>
  one === undefined || other === undefined ? one === other : compareEpochs(one.round, other.round) === 0;
