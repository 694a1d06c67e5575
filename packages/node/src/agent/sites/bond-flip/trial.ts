/**
 * One end of a flip, in a process that outlives the agent (docs/internals/sites.md).
 *
 * Invariant: the flip stands if and only if the coordinator's note says `flipped`. The coordinator writes that only after the cluster has
 * confirmed, and otherwise goes back: by its timer, and at any restart. A participant that has verified can no longer decide alone. It goes
 * back too when the link fails, but then tries the new mode again to learn the outcome. The coordinator keeps one mode, so they meet.
 */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { armWithinMs, bondFault, type FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import type { Bond } from "@aether/core/internal/sites/facts/events";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { pause } from "@aether/system/internal/wait";
import type { AgentPorts } from "../../ports.ts";
import type { FlipCommand, FlipNote } from "./note.ts";
import { Peer, type EndState, type PeerSocket } from "./peer.ts";

export interface TrialPorts extends Pick<AgentPorts, "clock" | "log" | "boot"> {
  readonly socket: PeerSocket;
  readonly readNote: () => Promise<FlipNote | null>;
  readonly saveNote: (note: FlipNote) => Promise<void>;
  /** The newest that the agent has passed on. */
  readonly command: () => FlipCommand | null;
  /** The agent has been without the members for the link's timeout. */
  readonly isCutOff: () => boolean;
  readonly readBond: () => Promise<Bond | null>;
  readonly readRoutes: () => Promise<readonly string[]>;
  readonly addRoutes: (routes: readonly string[]) => Promise<void>;
  /** Does all that can be done ahead, and returns the function that changes the running mode. */
  readonly prepare: (mode: FlipMode, primary: string | null) => Promise<() => Promise<void>>;
  /** Null removes the file. */
  readonly writeFile: (path: string, text: string | null) => Promise<void>;
}

type Outcome = Pick<FlipNote, "why"> & { readonly phase: "flipped" | "reverted" };

const tickMs = 50;
const beatMs = 250;
const idleMs = 1_000;
const countdownMs = 500;
/** How long a settled end waits for a peer whose kernel answers without its process. The participant may still need the coordinator. */
const patienceMs = { coordinator: 86_400_000, participant: 60_000 };
/**
 * In link timeouts. Each try interrupts the bond, and the coordinator may be gone for good, so there are only these, until a sign of it comes.
 * Through a switch the ends hear each other in any modes. On direct cables a host that boots, or a cable that is plugged in, brings a link.
 */
const restsBeforeTries = [1, 4, 16, 64];
const reverted = (why: string): Outcome => ({ phase: "reverted", why });

export class Trial {
  readonly #ports: TrialPorts;
  readonly #peer: Peer;
  #note: FlipNote;
  #state: EndState;
  readonly #writes = new OneAtATime();
  #flipAt = Infinity;
  #switchedAt: number;
  #restoring: Promise<void> | null = null;
  /** The mode that this process has set last. */
  #setMode: FlipMode | null = null;

  constructor(note: FlipNote, ports: TrialPorts) {
    this.#ports = ports;
    this.#note = note;
    this.#switchedAt = ports.clock.now();
    this.#state = note.phase === "trial" ? "switching" : note.phase;
    this.#peer = new Peer(ports.socket, ports.clock, note.operation);
  }

  /** Resolves when the end is settled, and its peer needs it no more. */
  async run(): Promise<void> {
    void this.#beat();
    if (!this.#note.isSettled) await this.#settle(await this.#decide());
    await Promise.all([this.#outlastPeer(), this.#restoring]);
    await this.#retry(() => this.#save({ isClosed: true }));
    for (let left = 10; left > 0; left--) await this.#sleep(tickMs).then(() => this.#announce());
  }

  async #decide(): Promise<Outcome> {
    const { phase, why, boot, order } = this.#note;
    if (phase === "flipped" || phase === "reverted") return { phase, why };
    if (phase === "verified" && order.role === "participant") return this.#learnOutcome();
    if (boot !== this.#ports.boot) return reverted("its host has rebooted before the flip was confirmed");
    if (this.#note.hasTried) return reverted("the flip's process was killed before the flip was confirmed");
    try {
      await this.#arm();
      await this.#flip();
      const deadline = this.#now + order.confirmWithinMs;
      await this.#verify(deadline);
      if (order.role === "coordinator") return await this.#commit(deadline);
    } catch (error) {
      return reverted(errorText(error));
    }
    return this.#learnOutcome();
  }

  async #arm(): Promise<void> {
    const { from, bond } = this.#note.order;
    await this.#until("the other end did not answer over the bond", this.#now + armWithinMs, () => this.#peer.status !== null);
    const loss = await this.#probe();
    if (loss !== null) throw new Error(`in the mode ${from}, ${bond} ${loss}`);
    await this.#save({ phase: "armed" });
    this.#state = "armed";
    await this.#until("no order to flip has come", this.#now + armWithinMs, () => this.#ports.command() !== null);
  }

  /** Neither end flips before it has heard that the other has its order. */
  async #flip(): Promise<void> {
    const { to, primary, role } = this.#note.order;
    const peer = this.#peer;
    const deadline = this.#now + armWithinMs;
    await this.#save({ phase: "trial", hasTried: true });
    const apply = await this.#ports.prepare(to, primary);
    this.#state = "ready";
    if (role === "coordinator") {
      await this.#until("the other end did not get ready", deadline, () => peer.is("ready") && this.#silenceMs < idleMs);
      this.#flipAt = this.#now + countdownMs;
    } else await this.#until("the other end did not get ready", deadline, () => peer.flipAt < Infinity);
    const leftMs = (): number => (role === "coordinator" ? this.#flipAt : peer.flipAt) - this.#now;
    while (leftMs() > 0) {
      this.#announce();
      await this.#sleep(Math.min(tickMs, leftMs()));
    }
    this.#state = "switching";
    await this.#switch(to, apply);
  }

  async #verify(deadline: number): Promise<void> {
    const { bond, to, linkTimeoutMs } = this.#note.order;
    const linkDeadline = Math.min(deadline, this.#now + linkTimeoutMs);
    // A mode takes effect at once or never, and ends in different modes lose packets for as long as they wait.
    if ((await this.#ports.readBond())?.mode !== to) throw new Error(`${bond} does not take the mode ${to}`);
    await this.#untilFaultless(linkDeadline);
    this.#state = "probing";
    this.#announce();
    // A moment longer, in which a peer that has a fault can tell it.
    const heardBy = Math.min(deadline, linkDeadline + 2 * beatMs);
    await this.#until("the other end was not heard in the new mode", heardBy, () => this.#peer.is("probing", "verified"));
    const loss = await this.#probe(linkDeadline);
    if (loss !== null) throw new Error(`in the mode ${to}, ${bond} ${loss}`);
    // A route can have been lost since.
    await this.#untilFaultless(linkDeadline);
    this.#state = "verified";
    // From here on the agent may report it, although the write has not returned.
    this.#record({ phase: "verified" });
  }

  async #untilFaultless(deadline: number): Promise<void> {
    for (let fault = await this.#findFault(); fault !== null; fault = await this.#findFault())
      await this.#tick("its time is up", deadline).catch((error: unknown) => {
        // The peer has the same deadline, and must not hide the cause by going back first.
        throw new Error(`after the flip ${this.#note.order.bond} ${fault}, and ${errorText(error)}`);
      });
  }

  async #commit(deadline: number): Promise<Outcome> {
    const { bond, linkTimeoutMs, confirmWithinMs } = this.#note.order;
    while (this.#ports.command() !== "confirm") {
      if (this.#silenceMs > linkTimeoutMs) throw new Error("the other end has fallen silent in the new mode");
      await this.#tick(`no confirmation has come within ${confirmWithinMs / 1_000} s`, deadline);
    }
    const fault = await this.#findFault();
    if (fault !== null) throw new Error(`at the confirmation ${bond} ${fault}`);
    for (const { path, after } of this.#note.files) await this.#ports.writeFile(path, after);
    await this.#save({ phase: "flipped" }).catch(async (error: unknown) => {
      // A write can fail after it has taken effect, and a restart would then follow it.
      if ((await this.#ports.readNote())?.phase !== "flipped") throw error;
    });
    return { phase: "flipped", why: "" };
  }

  async #learnOutcome(): Promise<Outcome> {
    const { from, to, linkTimeoutMs } = this.#note.order;
    const peer = this.#peer;
    for (let tries = 0, links = Infinity, linkedAt = -Infinity; ; await this.#sleep(this.#silenceMs < idleMs ? tickMs : beatMs)) {
      const command = this.#ports.command();
      if (command === "confirm" || peer.is("flipped")) return { phase: "flipped", why: "" };
      // A coordinator that is heard gets asked, since one that has left the cluster may just be confirming.
      const isCalledOff = command === "revert" && this.#silenceMs >= idleMs;
      if (peer.is("reverted")) return reverted(this.#peersCause);
      if (isCalledOff) return reverted("the cluster has called the flip off");
      const bond = await this.#ports.readBond().catch(() => null);
      const isBack = bond?.mode === from;
      const linksNow = bond?.ports.filter(({ up }) => up).length ?? 0;
      // Its own changes of the mode take the links away too.
      if (linksNow > links && this.#now - this.#switchedAt > linkTimeoutMs) linkedAt = this.#now;
      links = linksNow;
      if (Math.max(linkedAt, peer.heardAt, peer.refusedAt) > this.#switchedAt) tries = 0;
      // It stays in the old mode while the peer's kernel answers there, since it will then hear the peer's process too.
      const quietMs = Math.min(this.#silenceMs, this.#now - linkedAt, isBack ? this.#now - peer.refusedAt : Infinity);
      if (quietMs <= linkTimeoutMs * (isBack ? (restsBeforeTries[tries] ?? Infinity) : 1)) continue;
      if (isBack) tries++;
      await this.#switch(isBack ? to : from).catch((error: unknown) =>
        this.#ports.log.warn("bond-not-switched", { why: errorText(error) }),
      );
    }
  }

  /** The running mode comes first, because a full or hanging disk must not hold up the way back. */
  async #settle(outcome: Outcome): Promise<void> {
    const { order, files, hasTried } = this.#note;
    const isFlipped = outcome.phase === "flipped";
    const mode = outcome.phase === "flipped" ? order.to : order.from;
    this.#ports.log.info("bond-flip-decided", outcome);
    this.#state = outcome.phase;
    this.#record(outcome);
    // The peer should go back at the same moment, and may not hear this end afterwards.
    for (let left = 4; left > 0; left--) this.#announce();
    await this.#retry(async () => {
      const isMode = async () => (await this.#ports.readBond())?.mode === mode;
      const hasSetOtherMode = () => this.#setMode !== null && this.#setMode !== mode;
      // A change that has failed half-way leaves the mode, and may have taken the ports.
      if (hasTried && (!(await isMode()) || hasSetOtherMode())) await this.#switch(mode);
      if (hasTried && !(await isMode())) throw new Error(`${order.bond} does not take the mode ${mode}`);
      if (isFlipped || (hasTried && order.role === "coordinator"))
        for (const { path, before, after } of files) await this.#ports.writeFile(path, isFlipped ? after : before);
      await this.#save({ isSettled: true, obstacle: "" });
    });
  }

  async #outlastPeer(): Promise<void> {
    const { hasTried, order } = this.#note;
    const peer = this.#peer;
    const isNeeded = (): boolean => peer.status?.[order.role === "coordinator" ? "isSettled" : "isClosed"] !== true;
    for (let refusedMs = 0; hasTried && isNeeded() && refusedMs < patienceMs[order.role]; await this.#sleep(beatMs))
      refusedMs = this.#now - peer.refusedAt < 10 * idleMs ? refusedMs + beatMs : 0;
  }

  async #switch(mode: FlipMode, prepared?: () => Promise<void>): Promise<void> {
    const { order, oldPrimary } = this.#note;
    this.#setMode = mode;
    try {
      await (prepared ?? (await this.#ports.prepare(mode, mode === order.to ? order.primary : oldPrimary)))();
      this.#ports.log.info("bond-switched", { bond: order.bond, mode });
    } finally {
      this.#switchedAt = this.#now;
      this.#restoring ??= this.#restore().finally(() => (this.#restoring = null));
    }
  }

  /**
   * systemd-networkd takes the addresses from a bond that has lost its link, at a moment of its own, and puts them back later. The routes go
   * with them. And a peer that has asked for this end's MAC address too early asks again only after a second, unless it gets a packet.
   */
  async #restore(): Promise<void> {
    const sinceMs = (): number => this.#now - this.#switchedAt;
    for (; sinceMs() < beatMs * 2; await this.#sleep(tickMs)) this.#announce();
    for (; sinceMs() < this.#note.order.linkTimeoutMs; await this.#sleep(beatMs)) {
      const lost = await this.#findLostRoutes().catch(() => this.#note.routes);
      if (lost.length > 0) await this.#ports.addRoutes(lost).catch(() => undefined);
      else if (sinceMs() > 2 * idleMs) return;
    }
  }

  async #findLostRoutes(): Promise<readonly string[]> {
    const { routes } = this.#note;
    const present = new Set(routes.length === 0 ? [] : await this.#ports.readRoutes());
    return routes.filter((route) => !present.has(route));
  }

  /** Of the new mode. The probe needs no route, but the way to the members may. */
  async #findFault(): Promise<string | null> {
    const { order } = this.#note;
    const fault = bondFault(await this.#ports.readBond(), order.to, order.ports);
    if (fault !== null) return fault;
    const [lost] = await this.#findLostRoutes();
    return lost === undefined ? null : `lacks the route ${lost}`;
  }

  /**
   * Null if few enough packets are lost. It tries twice, because a port can have its link a moment before it carries packets. LACP names a
   * partner seconds before that, so until `linkDeadline` a try without any answer does not count.
   */
  async #probe(linkDeadline = -Infinity, mayRepeat = true): Promise<string | null> {
    const probe = await this.#peer.probe((ms) => this.#tick("", Infinity, ms));
    this.#note = { ...this.#note, probe };
    const { sent, lost } = probe;
    if (100 * lost <= this.#note.order.maxLossPercent * sent) return null;
    if (lost === sent && this.#now < linkDeadline) return this.#probe(linkDeadline, mayRepeat);
    return mayRepeat ? this.#probe(linkDeadline, false) : `has lost ${lost} of ${sent} packets`;
  }

  async #until(otherwise: string, deadline: number, isSo: () => boolean): Promise<void> {
    do await this.#tick(otherwise, deadline);
    while (!isSo());
  }

  /** Lets a moment pass, and throws if the flip is off. */
  async #tick(otherwise: string, deadline: number, ms = tickMs): Promise<void> {
    await this.#sleep(ms);
    if (this.#ports.command() === "revert") throw new Error("the cluster has called the flip off");
    if (this.#peer.is("reverted")) throw new Error(this.#peersCause);
    if (this.#ports.isCutOff()) throw new Error("its agent has lost the members");
    if (this.#peer.status?.asksBack === true) throw new Error("the other end has lost the members, or was told to go back");
    if (this.#now >= deadline) throw new Error(otherwise);
  }

  /** Takes effect, also for the peer, once it is on the disk. */
  #save(change: Partial<FlipNote>): Promise<void> {
    return this.#writes.run(async () => {
      await this.#ports.saveNote({ ...this.#note, ...change });
      this.#note = { ...this.#note, ...change };
    });
  }

  /** Takes effect at once, and reaches the disk when it can. */
  #record(change: Partial<FlipNote>): void {
    this.#note = { ...this.#note, ...change };
    void this.#retry(() => this.#save({}));
  }

  async #retry(work: () => Promise<void>): Promise<void> {
    for (let failures = 0; ; failures++) {
      try {
        return await work();
      } catch (error) {
        this.#ports.log.warn("bond-flip-stuck", { why: errorText(error) });
        this.#save({ obstacle: errorText(error) }).catch(() => undefined);
        await this.#sleep(backoffMs(idleMs, failures, 30_000));
      }
    }
  }

  async #beat(): Promise<void> {
    for (; !this.#note.isClosed; await this.#sleep(beatMs)) this.#announce();
  }

  #announce(): void {
    const { why, isSettled, isClosed } = this.#note;
    // A participant that has missed the countdown flips as soon as it hears that the moment has passed.
    const countdown = this.#flipAt < Infinity && { flipInMs: Math.round(this.#flipAt - this.#now) };
    const asksBack = this.#state === "verified" && (this.#ports.isCutOff() || this.#ports.command() === "revert");
    this.#peer.announce({ state: this.#state, why, asksBack, isSettled, isClosed, ...countdown });
  }

  #sleep(ms: number): Promise<void> {
    return pause(this.#ports.clock, ms);
  }

  get #now(): number {
    return this.#ports.clock.now();
  }

  get #peersCause(): string {
    return `the other end has gone back (${this.#peer.status?.why})`;
  }

  get #silenceMs(): number {
    return this.#now - Math.max(this.#peer.heardAt, this.#switchedAt);
  }
}
