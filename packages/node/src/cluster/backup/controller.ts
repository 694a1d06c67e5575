/**
 * A member's part in the cluster's backups. While it leads, it writes each requested or due backup into its git repository, waits until a
 * quorum holds the commit, and records the receipt. Otherwise it mirrors the leader's repository. If a leader is deposed, the next one
 * finds the open request in the rows, and any commit that was already written at the repository's head.
 */
import type { World } from "@aether/core/internal/kernel/world";
import { FailBackup, RecordBackup, RequestBackup } from "@aether/core/internal/cluster/backup-job/commands";
import { backupsOf, type BackupReceipt, type BackupRequest } from "@aether/core/internal/cluster/backup-job/state";
import { listFormerClusterIds, theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { BackupSettings } from "@aether/core/internal/config/backup-settings";
import type { Command } from "@aether/core/internal/kernel/command";
import { members } from "@aether/core/internal/cluster/member/state";
import type { BackupMade } from "@aether/store/internal/backup/types";
import { ObjectDamaged } from "@aether/store/internal/git/object";
import type { Answer, EventStore } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";
import { backupFault } from "./fault.ts";
import { mirror, type MirrorSource } from "./mirror.ts";
import { findHolders, settleLine, type PeerCopy, type Recorded } from "./copies.ts";
import type { RepositoryHome } from "./repository-home.ts";
import { BackOff } from "../runner/back-off.ts";
import { BackupSchedule, causes } from "./schedule.ts";
import { restoreUnderWay } from "./staging.ts";

/** What writes commits; store's BackupWriter. */
export interface CommitWriter {
  readonly dirty: boolean;
  /** Whether what is wanted may have changed since the last call. Without it, each entry counts as a change. */
  takeChanged?(): boolean;
  backup(cause: string, how?: { readonly force?: boolean }): Promise<BackupMade | null>;
  close(): void;
}

export interface BackupControllerOptions {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly settings: Pick<BackupSettings, "enabled" | "intervalMs" | "debounceMs">;
  readonly store: Pick<EventStore, "world" | "role" | "applied" | "membership" | "onApplied">;
  readonly home: RepositoryHome;
  readonly openWriter: () => Promise<CommitWriter>;
  /** A read barrier: true when the rows show all that was acknowledged before the call; false when that cannot be known in time. */
  readonly caughtUp: () => Promise<boolean>;
  /** Things in a commit of this repository. */
  readonly thingsIn: (commit: string) => Promise<number>;
  /** The other members' copies, of those whose addresses are known. */
  readonly peers: () => readonly PeerCopy[];
  readonly submit: (command: Command) => Promise<Answer>;
  /** Called when a commit is recorded, so that it can be pushed and packed. */
  readonly onRecorded: () => void;
  /** Stops the packing of the repository, which must end before a mirror replaces its files. */
  readonly stopTidying: () => Promise<void>;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Unix milliseconds. */
  readonly wallClock: () => number;
  readonly pause: (ms: number) => Promise<void>;
}

/** The least and the most back-off after a failed backup, and after a failed mirror. */
const failedMs = [5_000, 300_000] as const;
const mirrorFailedMs = [1_000, 60_000] as const;
/** How long the leader waits for a quorum to hold a commit, before it records the backup with fewer holders. */
const holdersMs = 10_000;
/** Least and most time between two polls: of who holds a commit, and of the leader while a backup is requested. It doubles each time. */
const pollsMs = [20, 250] as const;
/** The same for a leader that has nothing newer while no backup is requested, such as one that is still fetching the last commit. */
const idlePollsMs = [250, 5_000] as const;
/** How long a new leader looks for the newest commit that was recorded. */
export const settlingMs = 60_000;
const settlePollMs = 250;
/** Least time until a pass that this controller asks for, while no backup is requested. */
const passMs = 200;
/** Between two checks whether a staged restore has been abandoned. */
const restoreCheckMs = 1_000;

interface Leading {
  /** In a later term, another member may have led and recorded backups between two passes. */
  readonly term: number;
  /** After another loss of its repository, the leader must fetch the history again. A new one would replace that of the others. */
  readonly losses: number;
  readonly since: number;
  schedule: BackupSchedule;
  readonly unsubscribe: () => void;
  writer: CommitWriter | null;
  /** Whether this leader has the last recorded commit, or has given up looking for it. It writes nothing before. */
  settled: boolean;
  /** What the next receipt should say about a gap in the history, or empty. */
  note: string;
}

type Facts = Omit<BackupReceipt, "index" | "at" | "holders" | "note">;

export class BackupController {
  /** Set when nothing more may be begun. */
  stopped = false;
  readonly #options: BackupControllerOptions;
  readonly #failed = new BackOff(...failedMs);
  readonly #mirrorFailed = new BackOff(...mirrorFailedMs);
  #leading: Leading | null = null;
  /** The backup that is written but not recorded yet. */
  #written: Facts | null = null;
  /** The head of this member's repository; undefined when it has to be read again. */
  #head: string | null | undefined = undefined;
  /** A repository that was moved away no longer has `#head`. */
  #lossesSeen = 0;
  /** The index of the newest request that was tried. A newer request does not wait for the back-off. */
  #tried = 0;
  #nextMirror = Number.NEGATIVE_INFINITY;
  /**
   * The current interval between polls of the leader. It starts again when `at` changes: the request, the last backup, the leader or the
   * term.
   */
  #pollInterval = { at: "", ms: 0 };
  #lastLogged = "";
  /** When the newest entry was applied that the schedule has not been told of. */
  #appliedAt: number | null = null;
  #wakeIn: (ms: number) => void = () => undefined;

  constructor(options: BackupControllerOptions) {
    this.#options = options;
  }

  /** Whether this member's repository is the one that all others are to be like. */
  get writes(): boolean {
    return this.#leading?.settled === true && this.#leads(this.#leading);
  }

  /** Whether something is asked for and not done: it is to be looked at more often. */
  get busy(): boolean {
    return !this.stopped && backupsOf(this.#options.store.world).open !== null;
  }

  #leads({ term, losses }: Leading): boolean {
    const { role } = this.#options.store;
    return role.state === "leader" && role.term === term && this.#options.home.losses === losses;
  }

  /** Does at most one thing that is due, and asks for the next pass. Never rejects for what a disk or another member does. */
  async poll(wakeIn = this.#wakeIn, world = this.#options.store.world): Promise<void> {
    this.#wakeIn = wakeIn;
    if (this.stopped || theCluster(world) === undefined) return;
    const { state } = this.#options.store.role;
    if (this.#leading !== null && !this.#leads(this.#leading)) await this.#endLeading();
    await (state === "leader" ? this.#lead() : this.#follow());
    const at = this.#leading === null ? this.#nextFollowAt(world) : this.#nextLeadAt(world, this.#leading);
    wakeIn(Math.max(this.busy ? pollsMs[0] : passMs, at - this.#options.now()));
  }

  #nextLeadAt(world: World, { settled, writer, schedule }: Leading): number {
    const { now, wallClock } = this.#options;
    const { open, failed } = backupsOf(world);
    if (restoreUnderWay(world, wallClock())) return now() + restoreCheckMs;
    if (!settled || open !== null) return this.#failed.until;
    if (!this.#isAutomatic()) return Infinity;
    return failed !== null || writer === null ? this.#failed.until : Math.max(this.#failed.until, schedule.nextAt);
  }

  #nextFollowAt(world: World): number {
    const { open, last } = backupsOf(world);
    const isCurrent = open === null && (last === null || last.commit === this.#head);
    return isCurrent ? Infinity : Math.max(this.#nextMirror, this.#mirrorFailed.until);
  }

  #isAutomatic(): boolean {
    return this.#options.settings.enabled && theCluster(this.#options.store.world)?.row.state === "ready";
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.#endLeading();
  }

  async #endLeading(): Promise<void> {
    const leading = this.#leading;
    if (leading === null) return;
    this.#leading = null;
    this.#written = this.#appliedAt = null;
    leading.unsubscribe();
    await this.#options.stopTidying();
    leading.writer?.close();
  }

  /** Writes the requested backup (`open` in the row), or else requests one if it is due or the last one failed. */
  async #lead(): Promise<void> {
    const leading = (this.#leading ??= this.#begin());
    const { store, submit, now } = this.#options;
    const row = backupsOf(store.world);
    const hasNewRequest = row.open !== null && row.open.index > this.#tried;
    const isBackingOff = !this.#failed.over(now()) && !hasNewRequest;
    if (isBackingOff || restoreUnderWay(store.world, this.#options.wallClock())) return;
    this.#tried = row.open?.index ?? this.#tried;
    try {
      if (!leading.settled && !(await this.#settle(leading))) return;
      if (row.open === null && !this.#isAutomatic()) return;
      leading.writer ??= await this.#options.home.exclusive(() => this.#options.openWriter());
      if (row.open !== null) return await this.#backUp(leading, leading.writer, row.open);
      if (this.#appliedAt !== null && (leading.writer.takeChanged?.() ?? true)) leading.schedule.changed(this.#appliedAt);
      this.#appliedAt = null;
      const due = leading.schedule.due(now(), leading.writer.dirty);
      const cause = row.failed === null ? due : causes.again;
      if (cause !== null) await submit(RequestBackup.of(this.#options.cluster.name, { cause }));
    } catch (error) {
      await this.#fail(error);
    }
  }

  #begin(): Leading {
    const { settings, store, home, now } = this.#options;
    const schedule = new BackupSchedule(settings, now());
    const ours = `backup/${this.#options.cluster.name}`;
    const unsubscribe = store.onApplied((changed) => {
      // A backup's own request and receipt are no change to back up.
      if (changed?.size === 1 && changed.has(ours)) return;
      this.#appliedAt = now();
      if (settings.enabled) this.#wakeIn(passMs);
    });
    return {
      term: store.role.term,
      losses: home.losses,
      since: now(),
      schedule,
      unsubscribe,
      writer: null,
      settled: false,
      note: "",
    };
  }

  /**
   * Before it writes, a new leader must have the commit that was recorded last, or give up looking for it. Returns false while it still
   * looks.
   */
  async #settle(leading: Leading): Promise<boolean> {
    const { home, peers, now, caughtUp } = this.#options;
    // Until the barrier has passed, the log may have a receipt that the rows do not show yet.
    if (!(await caughtUp())) return false;
    const last = this.#lastRecorded();
    const patient = now() - leading.since < settlingMs;
    // Null: keep looking. Otherwise a note on what could not be found, which is empty if the history is whole.
    const settled = await home.exclusive(() => settleLine(home, last, peers(), patient));
    if (settled === null) {
      await this.#options.pause(settlePollMs);
      return false;
    }
    if (settled !== "") this.#options.log.warn("backup-line", { why: settled });
    leading.note = settled;
    leading.settled = true;
    leading.schedule = new BackupSchedule(this.#options.settings, now(), this.#backupAgeMs());
    return true;
  }

  #lastRecorded(): Recorded | null {
    const { store, cluster } = this.#options;
    const { last } = backupsOf(store.world);
    if (last === null) return null;
    return { commit: last.commit, clusterIds: [cluster.id, ...listFormerClusterIds(store.world)] };
  }

  /** Before the first backup, the age of the oldest member's row: the cluster is at least as old. */
  #backupAgeMs(): number {
    const { store, wallClock } = this.#options;
    const at = backupsOf(store.world).last?.at ?? Math.min(...[...store.world.all(members)].map((member) => member.at));
    return Math.max(0, wallClock() - at);
  }

  async #backUp(leading: Leading, writer: CommitWriter, open: BackupRequest): Promise<void> {
    const { home, store, submit, cluster, now } = this.#options;
    const began = now();
    const upTo = store.applied;
    // A commit whose receipt was not recorded is used again, if it covers this request.
    if (this.#written === null || this.#written.upTo < open.index) {
      const force = open.cause === causes.interval;
      const made = await home.exclusive(() => writer.backup(open.cause, { force }));
      this.#written = made === null ? await this.#unchanged(upTo, began) : factsOf(made);
      this.#head = this.#written.commit;
    }
    const facts = this.#written;
    const holders = await this.#awaitHolders(facts.commit);
    if (this.stopped || !this.#leads(leading)) return;
    const answer = await submit(RecordBackup.of(cluster.name, { ...facts, holders, note: leading.note }));
    if (!answer.ok) {
      if (answer.rejection.reason === "conflict") this.#written = null;
      return this.#options.log.warn("backup-unrecorded", { reason: answer.rejection.reason, message: answer.rejection.message });
    }
    this.#written = null;
    this.#failed.done();
    leading.note = "";
    leading.schedule.done(now(), began);
    this.#options.log.info("backup", {
      commit: facts.commit,
      upTo: facts.upTo,
      changed: facts.changed,
      ms: facts.tookMs,
      holders: holders.join(" "),
    });
    this.#options.onRecorded();
  }

  /** The receipt's facts when the desired state has not changed since the newest commit. */
  async #unchanged(upTo: number, began: number): Promise<Facts> {
    const { home, now, thingsIn } = this.#options;
    const commit = await home.head();
    if (commit === null) throw new Error("the first backup wrote no commit");
    const things = await thingsIn(commit);
    return { commit, upTo, tookMs: Math.round(now() - began), bytes: 0, things, changed: 0 };
  }

  /** Names of the nodes that hold the commit: a quorum of the voters, or those that do after a while. */
  async #awaitHolders(commit: string): Promise<readonly string[]> {
    const { store, peers, now, pause } = this.#options;
    const until = now() + holdersMs;
    for (let ms: number = pollsMs[0]; ; ms = Math.min(2 * ms, pollsMs[1])) {
      const { holders, quorum } = await findHolders(store, commit, peers());
      if (quorum || now() >= until || this.stopped || store.role.state !== "leader") return holders;
      await pause(ms);
    }
  }

  async #fail(error: unknown): Promise<void> {
    const { home, submit, cluster, log, now } = this.#options;
    const { why, hint } = backupFault(error, home.dir);
    this.#failed.failed(now());
    this.#head = undefined;
    log.warn("backup-failed", { why, hint });
    await submit(FailBackup.of(cluster.name, { why, hint }));
  }

  /** Follows the leader's repository: closely while a backup is asked for, and until it has what was recorded. */
  async #follow(): Promise<void> {
    const { home, store, peers, now, log } = this.#options;
    const { open, last } = backupsOf(store.world);
    if (now() < this.#nextMirror || !this.#mirrorFailed.over(now())) return;
    try {
      if (last === null && open === null) return;
      if (home.losses !== this.#lossesSeen) this.#head = undefined;
      this.#lossesSeen = home.losses;
      this.#head ??= await this.#ownHead();
      if (open === null && last?.commit === this.#head) return;
      const leader = peers().find(({ member }) => member === store.role.leader);
      if (leader === undefined) return;
      const changed = await this.#mirrorFrom(leader.source);
      this.#nextMirror = now() + (changed ? pollsMs[1] : this.#untilNextPoll(open, last));
      this.#mirrorFailed.done();
      this.#lastLogged = "";
    } catch (error) {
      this.#head = undefined;
      this.#mirrorFailed.failed(now());
      const { why, hint } = backupFault(error, home.dir);
      if (why !== this.#lastLogged) log.warn("backup-mirror", { why, hint });
      this.#lastLogged = why;
    }
  }

  /** The pause after a poll in which the leader had nothing newer. */
  #untilNextPoll(open: BackupRequest | null, last: BackupReceipt | null): number {
    const [least, most] = open === null ? idlePollsMs : pollsMs;
    const { leader, term } = this.#options.store.role;
    const at = [open?.index, last?.index, leader, term].join();
    this.#pollInterval = { at, ms: this.#pollInterval.at === at ? Math.min(2 * this.#pollInterval.ms, most) : least };
    return this.#pollInterval.ms;
  }

  /** Null as well for a repository that cannot be read: the mirror sees to it. */
  async #ownHead(): Promise<string | null> {
    try {
      const repository = await this.#options.home.repository();
      const head = await repository.head();
      if (head !== null) await repository.commit(head);
      return head;
    } catch (error) {
      if (error instanceof ObjectDamaged) return null;
      throw error;
    }
  }

  async #mirrorFrom(source: MirrorSource): Promise<boolean> {
    const { home, log, now } = this.#options;
    const began = now();
    const mirrored = await home.exclusive(async () => {
      // List under the lock: an older listing would roll back a repository that has caught up meanwhile.
      const listing = await source.listing();
      if (!listing.writes || listing.head === null || listing.head === this.#head) return null;
      return mirror(home, source, listing);
    });
    if (mirrored === null) return false;
    const { head, bytes, aside } = mirrored;
    this.#head = head;
    if (aside !== null) log.warn("backup-aside", { kept: aside, why: "the leader's history does not continue this one" });
    log.info("backup-mirrored", { head: head ?? "", bytes, ms: Math.round(now() - began) });
    return true;
  }
}

const factsOf = ({ commit, index, tookMs, bytes, things, changed }: BackupMade): Facts => ({
  commit,
  upTo: index,
  tookMs: Math.round(tookMs),
  bytes,
  things,
  changed,
});
