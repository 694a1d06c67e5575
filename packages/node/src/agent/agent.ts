/**
 * An agent: it stores each view, hands it to the node's work, and reports what came of it. The rules are in docs/internals/cluster.md.
 * A "boot" is the kernel's boot id. The boot that the agent's row records holds the node's name, and only it gets leases. An agent claims the
 * name by sending its receipts. Two machines that run from copies of one disk take the name from each other, which reveals the copy.
 */
import {
  agentFrameBytesMax,
  successionStatement,
  type Frame,
  type MemberFrame,
} from "@aether/core/internal/cluster/agent-protocol/frames";
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { diskFull } from "@aether/core/internal/cluster/agent/full-disk";
import { levelSupports } from "@aether/core/internal/kernel/features";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { bidTopic } from "@aether/core/internal/workloads/bid/protocol";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import { agentsInView } from "@aether/core/internal/cluster/agent/view-key";
import { isOutOfRoom } from "./disk-reserve.ts";
import { addedAddresses } from "./link/join-settings.ts";
import type { AgentIdentity, AgentPorts, Contact, Ending, Orders, View } from "./ports.ts";
import { dependsOnLease, hasLeasedWorkload, isSameForLease } from "./link/lease-view.ts";
import { Receipts } from "./link/receipts.ts";
import { Uplink } from "./link/uplink.ts";
import { changedThings, dialAddresses, emptyView, fallbackAddresses, nextView, deriveOrders, ownView } from "./link/view.ts";
import { awaitsRelease } from "@aether/core/internal/storage/standby/view-key";

/** A lease counts only together with the view that came before it. */
interface Knowledge {
  readonly identity: AgentIdentity;
  readonly view: View;
  readonly leaseUntil: number;
}

const saveAgainMs = 1_000;
const stuckMs = 5_000;
/** A report visits every workload. With this many running, the next report waits half a millisecond for each of them. */
const manyWorkloads = 100;
/** The wait before the agent claims its name again from another boot. It is longer than a lease takes to change hands. */
const claimMs = 120_000;
/** How long the name counts as shared after a sign of a copy. While two copies run, each loses the name once in two claims. */
const sharedMs = 2.5 * claimMs;
const sharedWarning = { name: "name-shared", why: "another machine runs with this agent's key" };
/** Cuts a list of names to the number and the length that a report allows. */
const cutNames = (things: readonly string[]): readonly string[] => things.slice(0, 100).map((thing) => thing.slice(0, 200));

export class Agent {
  readonly #ports: AgentPorts;
  readonly #uplink: Uplink;
  readonly #receipts: Receipts;
  /** `#newest` is the newest knowledge, and `#stored` is what has reached the disk. The agent acts only on `#stored`. */
  #newest: Knowledge;
  #stored: Knowledge;
  /** Since when it has been trying to store the same update. */
  #savingSince: number | null = null;
  #saveFault = "";
  /** When an attempt to store last failed for lack of room. */
  #lackedRoomAt = -Infinity;
  #awaitsRelease = false;
  #hasReportedFullDisk = false;
  /** The epoch (generation and log index) of this session's first view. A new session brings a new object, which `#answer` compares. */
  #sessionEpoch: Epoch = emptyView.epoch;
  /** When it last claimed the name, or was confirmed to hold it. */
  #claimedAt: number;
  /** Another boot took the name since the last claim, and may have overwritten any receipt. */
  #contested = false;
  #hasClaimed = false;
  #sharedUntil = 0;
  /** The cluster's feature level, from the first view of this session. */
  #featureLevel = 0;
  /** Set while reports are paused. `isDue`: one was asked for meanwhile. */
  #pause: { isDue: boolean } | null = null;
  #leaving = false;
  #stopped = false;

  /** `view`: the one that was saved last, if any. */
  constructor(ports: AgentPorts, identity: AgentIdentity, view: View = emptyView) {
    this.#ports = ports;
    this.#newest = this.#stored = { identity, view, leaseUntil: 0 };
    this.#claimedAt = ports.clock.now();
    this.#receipts = new Receipts(ports);
    this.#uplink = new Uplink(ports, {
      identity: () => this.#newest.identity,
      addresses: () => this.access.addresses,
      fallbackAddresses: () => fallbackAddresses(this.#newest.identity.addresses, this.#newest.view),
      onFrame: (frame, clusterId) => this.#receive(frame, clusterId),
      fault: () => this.#storageFault(),
      needsLease: () => hasLeasedWorkload(this.#newest.view),
      onConfirmed: (leaseUntil, horizon) => {
        ports.onHorizon?.(horizon);
        this.#confirmed(leaseUntil);
      },
    });
  }

  /** What it acts on. `carries`: the node may run work. `settled`: false after a recovery, while the view must not start or stop anything. */
  get orders(): Orders {
    const { identity, view, leaseUntil } = this.#stored;
    const copy = this.#evidenceOfCopy();
    return this.#newest.identity.ended === undefined
      ? { ...deriveOrders(view, identity.name, leaseUntil), ...(copy && { copy }) }
      : { view, carries: false, settled: true, leaseUntil: 0 };
  }

  /** Whether another machine runs with a copy of this node's disk. */
  #evidenceOfCopy(): Orders["copy"] {
    const { identity, view } = this.#stored;
    const { boot = null, handover } = ownView(view, identity.name) ?? {};
    if (this.#isShared()) return "seen";
    const mayHaveCopy = handover === true || (boot !== null && boot !== this.#ports.boot);
    return mayHaveCopy ? "possible" : undefined;
  }

  /** `member`: the address of its session, or null. `fault`: why the last one ended. */
  get session(): { readonly member: string | null; readonly fault: string } {
    return { member: this.#uplink.member, fault: this.#uplink.fault };
  }

  /** The IP address that members see this node at. Undefined until a heartbeat of this process has been confirmed. */
  get seenFrom(): string | undefined {
    return this.#uplink.seenFrom;
  }

  /** During an upgrade, the previous release reads this to decide whether the new one works. */
  get contact(): Contact {
    const { view, identity } = this.#newest;
    return { heardAt: this.#uplink.heardAt, hasReported: this.#hasClaimed, needsLease: dependsOnLease(view, identity.name) };
  }

  /** The identity and the members' addresses, for connections other than the session. */
  get access(): AgentIdentity {
    const { identity, view } = this.#newest;
    return { ...identity, addresses: dialAddresses(identity.addresses, view, this.#uplink.reached) };
  }

  start(): void {
    if (this.#stored.identity.ended === undefined) this.#uplink.start();
    this.#act();
  }

  /** Ends the session. The work goes on. */
  stop(): void {
    this.#stopped = true;
    this.#uplink.stop();
  }

  /** What it reports from now on travels over a new connection. */
  redial(): void {
    this.#uplink.redial();
  }

  beatNow(): void {
    this.#uplink.beatNow();
  }

  /** Asks the cluster to let it go, until `onEnd` is called. */
  leave(): void {
    this.#leaving = true;
    this.#uplink.send({ t: "leave" });
  }

  /** Stores more addresses of members, and dials them from the next attempt on. */
  addAddresses(more: readonly string[]): void {
    const { identity } = this.#newest;
    if (more.every((address) => identity.addresses.includes(address))) return;
    this.#learn({ identity: { ...identity, addresses: addedAddresses(identity.addresses, more) } });
  }

  /** Sends the states that the cluster does not have yet. */
  report(): void {
    const { identity, view } = this.#stored;
    if (this.#uplink.member === null || compareEpochs(view.epoch, this.#sessionEpoch) < 0) return;
    if (this.#pause !== null) return void (this.#pause.isDue = true);
    const {
      running = [],
      states = {},
      watchdog,
      drbd,
      lacksRestic,
      hasFacts,
      promotions = [],
      poolFaults = [],
      volumeUsage = [],
      volumeFaults = [],
      logSinks = [],
      foundDatabases = [],
      isReclaimed,
    } = this.#ports.work?.observe() ?? {};
    if (running.length >= manyWorkloads) this.#pauseReports(running.length / 2);
    const isInView = (thing: string): boolean => Object.hasOwn(view.things, thing);
    const ofView = Object.fromEntries(Object.entries(states).filter(([thing]) => isInView(thing)));
    const isPartial = !this.orders.settled && !this.#receipts.isComplete(view.epoch.generation, Object.keys(ofView));
    const warnings = [...(this.#isShared() ? [sharedWarning] : []), ...(this.#ports.warnings?.() ?? [])];
    const host = this.#ports.host?.();
    const sources = this.#ports.sources?.().filter((source) => source !== host) ?? [];
    const ssh = this.#ports.ssh?.();
    const hostName = this.#ports.hostName?.();
    const own: Report = {
      version: this.#ports.version,
      level: this.#ports.level,
      running: running.length,
      strays: cutNames(running.filter((thing) => !isInView(thing))),
      refused: cutNames(view.refused),
      obeys: this.orders.carries ? null : (ownView(view, identity.name)?.since ?? null),
      ...(isPartial ? { partial: true } : {}),
      ...(watchdog && { watchdog }),
      ...(hostName !== undefined && { hostName }),
      ...(this.#ports.release !== undefined && { release: this.#ports.release }),
      ...(hasFacts !== undefined && { hasFacts }),
      ...(drbd !== undefined && { drbd }),
      ...(host !== undefined && { host }),
      ...(sources.length > 0 && { sources }),
      ...(this.#ports.systemUuid !== undefined && { systemUuid: this.#ports.systemUuid }),
      ...(ssh !== undefined && { ssh }),
      ...(warnings.length > 0 && { warnings }),
      ...(promotions.length > 0 && { promotions }),
      ...(poolFaults.length > 0 && { poolFaults }),
      ...(volumeUsage.length > 0 && { volumeUsage }),
      ...(levelSupports(this.#featureLevel, "guardedVolumes") && volumeFaults.length > 0 && { volumeFaults }),
      ...(levelSupports(this.#featureLevel, "databases") && foundDatabases.length > 0 && { foundDatabases }),
      ...(isReclaimed && { isReclaimed }),
      ...(logSinks.length > 0 && { logSinks }),
      ...(drbd !== undefined && lacksRestic && { lacksRestic }),
    };
    const frame = this.#receipts.next(view.epoch, { ...ofView, [agentsInView.key(identity.name)]: own });
    this.#hasReportedFullDisk = own.warnings?.some(({ name }) => name === diskFull) === true;
    if (frame !== null) this.#uplink.send(frame);
    this.#checkSessionIfAwaited(awaitsRelease(ofView));
  }

  /** A lost standby's host may have had this session's member too, and the next regular heartbeat would show that too late. */
  #checkSessionIfAwaited(isAwaited: boolean): void {
    if (isAwaited && !this.#awaitsRelease) this.#uplink.beatNow();
    this.#awaitsRelease = isAwaited;
  }

  #pauseReports(ms: number): void {
    const pause = (this.#pause = { isDue: false });
    this.#ports.clock.after(ms, () => {
      this.#pause = null;
      if (pause.isDue) this.report();
    });
  }

  #receive(frame: MemberFrame, clusterId: string): void {
    if (frame.t === "view") this.#takeView(frame);
    else if (frame.t === "broadcast") this.#ports.onBroadcast?.(frame);
    else if (frame.t === "certificate") this.#takeCertificate(frame, clusterId);
    else if (frame.t === "ask") void this.#answer(frame);
    else if (frame.t === "refused" && (frame.reason === "left" || frame.reason === "revoked"))
      this.#end(frame.reason, frame.message);
    else if (frame.t === "recorded") {
      if (!this.#hasClaimed && frame.things.includes(agentsInView.key(this.#newest.identity.name))) {
        this.#hasClaimed = true;
        this.#claimedAt = this.#ports.clock.now();
      }
      this.#receipts.recorded(frame);
      this.report();
    }
  }

  #takeView(frame: Frame<"view">): void {
    const { view } = this.#newest;
    if (compareEpochs(frame.epoch, view.epoch) < 0)
      return this.#uplink.drop(
        `its epoch ${epochText(frame.epoch)} is older than ${epochText(view.epoch)}, which this agent has seen`,
      );
    if (this.#uplink.member === null) {
      if (!frame.whole) return this.#uplink.drop("its first view is not whole");
      this.#sessionEpoch = frame.epoch;
      this.#featureLevel = frame.level;
      this.#receipts.restart();
    }
    const next = nextView(view, frame);
    const hasLostName = this.#hasName(view) && !this.#hasName(next);
    this.#contested ||= hasLostName;
    const { boot = null, shared } = ownView(next, this.#newest.identity.name) ?? {};
    // A recovery can bring back the row of an earlier boot.
    const isTaken = hasLostName && boot !== null && next.epoch.generation === view.epoch.generation;
    if (isTaken || (shared === true && !this.#hasName(next))) this.#noteCopy();
    this.#learn({ view: next });
  }

  #noteCopy(): void {
    if (!this.#isShared())
      this.#ports.log.warn(sharedWarning.name, { why: `${sharedWarning.why}; revoke the node, and join each machine by itself` });
    this.#sharedUntil = this.#ports.clock.now() + sharedMs;
  }

  #isShared(): boolean {
    return this.#ports.clock.now() < this.#sharedUntil;
  }

  #hasName(view: View): boolean {
    return ownView(view, this.#newest.identity.name)?.boot === this.#ports.boot;
  }

  /** Takes a renewed certificate. One of another cluster id is taken only if this agent's CA has signed that cluster as a later generation. */
  #takeCertificate({ certificate, ca, succession }: Frame<"certificate">, clusterId: string): void {
    const { identity, view } = this.#newest;
    if (clusterId === identity.clusterId) {
      this.#ports.log.info("certificate-renewed", {});
      return this.#learn({ identity: { ...identity, certificate, ca: ca ?? identity.ca } });
    }
    const isSuccessor =
      succession?.clusterId === clusterId &&
      succession.origins.includes(identity.origin) &&
      succession.generation > Math.max(identity.generation, view.epoch.generation) &&
      this.#ports.isSignedBy(identity.ca, successionStatement(succession), succession.signature);
    if (!isSuccessor) return this.#uplink.drop(`its cluster ${clusterId} is no successor of this agent's`);
    this.#ports.log.warn("new-cluster", { from: identity.clusterId, to: clusterId, generation: succession.generation });
    this.#learn({ identity: { ...identity, certificate, clusterId, generation: succession.generation } });
  }

  #confirmed(leaseUntil: number): void {
    const now = this.#ports.clock.now();
    if (this.#hasName(this.#newest.view) && !this.#contested) this.#claimedAt = now;
    // The name has not been this boot's for `claimMs`. Forgetting the receipts sends them all again, which claims it.
    if (now - this.#claimedAt >= claimMs) {
      // If the name is contested, `#takeView` has already seen its loss. Without a claim, this is the first contact since the boot.
      if (this.#hasClaimed && !this.#contested) this.#noteCopy();
      this.#claimedAt = now;
      this.#contested = false;
      this.#receipts.forget();
    }
    if (this.#leaving) this.leave();
    this.#receipts.retry();
    this.#learn({ leaseUntil });
  }

  async #answer({ id, topic, body, withinMs }: Frame<"ask">): Promise<void> {
    const session = this.#sessionEpoch;
    let answer: Frame<"answer">;
    try {
      const respond = this.#ports.topics.get(topic);
      if (respond === undefined) throw new Error(`version ${this.#ports.version} does not know the question ${topic}`);
      if (topic === bidTopic && this.#isShared()) throw new Error(sharedWarning.why);
      answer = { t: "answer", id, body: await respond(body, withinMs) };
      if (Buffer.byteLength(JSON.stringify(answer)) > agentFrameBytesMax) throw new Error("the answer is too large");
    } catch (error) {
      answer = { t: "answer", id, fault: errorText(error) };
    }
    // In another session the id means another question.
    if (session === this.#sessionEpoch) this.#uplink.send(answer);
  }

  #end(ended: Ending, why: string): void {
    this.#ports.log.warn(ended, { why });
    this.#uplink.stop();
    this.#learn({ identity: { ...this.#newest.identity, ended } });
    this.#ports.work?.obey(this.orders);
  }

  #learn(update: Partial<Knowledge>): void {
    this.#newest = { ...this.#newest, ...update };
    if (this.#savingSince === null) void this.#save();
  }

  /** Saves `#newest`, then acts on it. While the disk refuses writes, the orders stay as they are. */
  async #save(): Promise<void> {
    this.#savingSince = this.#ports.clock.now();
    while (this.#stored !== this.#newest && !this.#stopped) {
      const next = this.#newest;
      try {
        if (next.identity !== this.#stored.identity) await this.#ports.saveIdentity(next.identity);
        if (next.view !== this.#stored.view) await this.#ports.saveView(next.view);
      } catch (error) {
        if (errorText(error) !== this.#saveFault) this.#ports.log.warn("not-saved", { why: errorText(error) });
        this.#saveFault = errorText(error);
        if (isOutOfRoom(error)) this.#goOnWithoutRoom(next);
        this.report();
        await new Promise<void>((resume) => this.#ports.clock.after(saveAgainMs, resume));
        continue;
      }
      if (this.#saveFault !== "") this.#ports.log.info("saved-again", {});
      // A thing that was assigned again may have had another agent's receipts meanwhile.
      this.#receipts.forget(changedThings(this.#stored.view, next.view).filter((thing) => !agentsInView.owns(thing)));
      this.#stored = next;
      this.#saveFault = "";
      this.#savingSince = this.#ports.clock.now();
      if (!this.#stopped) this.#act();
    }
    this.#savingSince = null;
  }

  /** A full disk must not end the singletons. The new lease counts without its view, if the stored view says the same about them. */
  #goOnWithoutRoom({ identity, view, leaseUntil }: Knowledge): void {
    this.#lackedRoomAt = this.#ports.clock.now();
    if (this.#stopped || identity.ended !== undefined || leaseUntil === this.#stored.leaseUntil) return;
    if (!isSameForLease(this.#stored.view, view)) return;
    this.#stored = { ...this.#stored, leaseUntil };
    this.#act();
  }

  /** With a fault the node counts as silent, and may be fenced. A disk that answers, and is known to be full, is no reason for that. */
  #storageFault(): string | undefined {
    if (this.#hasReportedFullDisk && this.#ports.clock.now() - this.#lackedRoomAt <= stuckMs) return undefined;
    const isStuck = this.#savingSince !== null && this.#ports.clock.now() - this.#savingSince > stuckMs;
    return isStuck ? `it cannot store its view: ${this.#saveFault.slice(0, 200) || "the disk does not answer"}` : undefined;
  }

  #act(): void {
    this.#ports.work?.obey(this.orders);
    const { ended } = this.#stored.identity;
    if (ended === undefined) return this.report();
    this.stop();
    this.#ports.onEnd(ended);
  }
}

const epochText = ({ generation, index }: Epoch): string => `${generation}/${index}`;
