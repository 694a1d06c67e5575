/**
 * The backups of one member, put together: its repository, the controller that writes or mirrors it, the push, and the packing that keeps it
 * small. Nothing here may end the member: what a disk or another member does wrong is recorded or logged, and tried again.
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { BackupSettings } from "@aether/core/internal/config/backup-settings";
import type { Command } from "@aether/core/internal/kernel/command";
import { registry } from "@aether/core/internal/registry";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { BackupReader } from "@aether/store/internal/backup/backup-reader";
import { BackupWriter } from "@aether/store/internal/backup/backup-writer";
import { consolidate } from "@aether/store/internal/git/consolidate";
import { push, type Pushed, type Remote } from "@aether/store/internal/git/remote";
import type { BucketKeys } from "@aether/store/internal/git/sealed-bucket";
import { ownPace } from "@aether/store/internal/pace";
import type { Answer, EventStore } from "@aether/store/internal/types";
import type { Redacted } from "effect/Redacted";
import type { Log } from "../../base/process/log.ts";
import type { Gateway } from "../gateway/gateway.ts";
import { CatchUp, type Behind } from "./catch-up.ts";
import type { PeerCopy } from "./copies.ts";
import { backupFault } from "./fault.ts";
import { BackupController } from "./controller.ts";
import type { PeerRepositories } from "./peer-repository.ts";
import { LastReplay } from "./last-replay.ts";
import { type BackupPass, type BackupPasses } from "./passes.ts";
import { Pusher } from "./pusher.ts";
import { RepositoryHome } from "./repository-home.ts";
import { pruneHistory } from "./retention.ts";
import { DamageCheck } from "./damage-check.ts";

export interface BackupServiceParts {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly node: string;
  readonly dataDir: string;
  readonly settings: BackupSettings;
  /** The access token of the git remote. */
  readonly token: Redacted | null;
  /** Given if the remote is a bucket. */
  readonly bucketKeys?: () => Promise<BucketKeys>;
  readonly store: EventStore;
  readonly gateway: Gateway;
  readonly peers: PeerRepositories;
  readonly log: Log;
}

export interface BackupService {
  readonly settings: BackupSettings;
  readonly home: RepositoryHome;
  readonly remote: Remote | null;
  /** The work that a controller runner calls: `write` makes or mirrors backups, and `push` sends them to the remote. */
  readonly passes: BackupPasses;
  readonly damageCheck?: DamageCheck;
  /** Whether this member's repository is the one that the others mirror. */
  readonly writes: boolean;
  /** Over the repository as it is now; rejects where it cannot be read. */
  reader(): Promise<BackupReader>;
  /** Null when this member's repository holds what was recorded last; else what it lacks, after at most `withinMs` of fetching it. */
  newest(withinMs: number): Promise<Behind | null>;
  /** A cache of the state that the last restore plan replayed from the log. */
  readonly moments: LastReplay;
  /** One token for each request that is reading the repository, so that their number can be limited. */
  readonly readings: Set<symbol>;
  /** Pushes from this member, whoever leads. Call it only if a remote is configured. */
  pushNow(force: boolean, append?: boolean): Promise<Pushed>;
  /** Resolves when nothing of it touches the store any more. */
  stop(): Promise<void>;
}

const submitMs = 10_000;
const caughtUpMs = 2_000;

/** Nothing is written, mirrored or pushed until a runner calls the service's `passes`. */
export function openBackups(p: BackupServiceParts): BackupService {
  const { cluster, settings, store, log } = p;
  const home = new RepositoryHome(repositoryFolder(p));
  const { onLeader, anywhere } = createSubmitters(p);
  const tidier = new Tidier(home, () => pruneHistory(home, p.settings, p.store.world), log);
  const ending = new AbortController();
  const moments = new LastReplay();
  const pusher = createPusher(p, home, anywhere, ending.signal);
  const reader = async (): Promise<BackupReader> => {
    await home.repository();
    return BackupReader.open(home.dir, registry, ownPace());
  };
  const controller = new BackupController({
    cluster,
    settings,
    store,
    home,
    openWriter: async () => {
      // A missing repository must be made by the home, which closes its folder to other users, and not by the writer.
      await home.repository();
      return BackupWriter.open({ dir: home.dir, store, registry, cluster });
    },
    caughtUp: async () => typeof (await p.gateway.barrier(caughtUpMs)) === "number",
    thingsIn: async (commit) => sumCounts((await (await reader()).manifest(commit)).counts),
    peers: () => listPeerCopies(p),
    submit: onLeader,
    onRecorded: () => tidier.begin(),
    stopTidying: () => tidier.stop(),
    log,
    now: () => performance.now(),
    wallClock: Date.now,
    pause: (ms) => sleep(ms),
  });
  const catchUp = createCatchUp(p, home, tidier, () => controller.writes);
  const running = createPasses(controller, pusher, ending.signal);
  const damageCheck = new DamageCheck({ dir: home.dir, signal: ending.signal, now: () => performance.now() });
  return {
    passes: { ...running.passes, check: (wakeIn) => damageCheck.pass(wakeIn) },
    damageCheck,
    settings,
    home,
    remote: settings.remote === null ? null : buildRemote(p),
    get writes() {
      return controller.writes;
    },
    reader,
    newest: (withinMs) => catchUp.newest(withinMs),
    moments,
    readings: new Set(),
    pushNow: (force, append) => pusher.push(force, append),
    stop: async () => {
      ending.abort();
      moments.forget();
      controller.stopped = true;
      // This breaks off running fetches, which the next line would otherwise wait for.
      p.peers.close();
      await Promise.all([running.idle(), catchUp.stop()]);
      await controller.stop();
      await tidier.stop();
    },
  };
}

const sumCounts = (counts: Readonly<Record<string, number>>): number =>
  Object.values(counts).reduce((sum, count) => sum + count, 0);

/** Where a member's repository lies. */
export const repositoryFolder = ({
  settings: { path },
  dataDir,
  node,
}: Pick<BackupServiceParts, "settings" | "dataDir" | "node">): string =>
  path === null ? join(dataDir, "backup.git") : join(path, `${node}.git`);

const createPusher = (p: BackupServiceParts, home: RepositoryHome, submit: Submitter, signal: AbortSignal): Pusher =>
  new Pusher({
    cluster: p.cluster,
    remote: p.settings.remote,
    dir: home.dir,
    store: p.store,
    push: async (how) => push(await home.repository(), buildRemote(p), { ...how, pace: ownPace(), signal }),
    submit,
    log: p.log,
    now: () => performance.now(),
  });

const createCatchUp = (p: BackupServiceParts, home: RepositoryHome, tidier: Tidier, writes: () => boolean): CatchUp =>
  new CatchUp({
    store: p.store,
    node: p.node,
    home,
    peers: () => listPeerCopies(p),
    writes,
    stopTidying: () => tidier.stop(),
    now: () => performance.now(),
    pause: (ms) => sleep(ms),
    patience: (ms) => sleep(ms, undefined, { ref: false }),
  });

/** Passes that do nothing once `ending` is aborted, and a way to wait for those that run. */
function createPasses(
  controller: BackupController,
  pusher: Pusher,
  ending: AbortSignal,
): { passes: BackupPasses; idle(): Promise<unknown> } {
  const newest = new Map<object, Promise<void>>();
  const createPass =
    (part: BackupController | Pusher): BackupPass =>
    async (wakeIn, world) => {
      if (ending.aborted) return;
      newest.set(part, part.poll(wakeIn, world));
      await newest.get(part);
    };
  return { passes: { write: createPass(controller), push: createPass(pusher) }, idle: () => Promise.allSettled(newest.values()) };
}

type Submitter = (command: Command) => Promise<Answer>;

/**
 * Two ways to submit as this member. `onLeader` goes to the local store, which refuses unless it leads. `anywhere` is forwarded to the
 * leader.
 */
function createSubmitters({ node, store, gateway }: BackupServiceParts): {
  readonly onLeader: Submitter;
  readonly anywhere: Submitter;
} {
  const actor = { name: node, role: "member" } as const;
  return {
    onLeader: (command) => new Promise((resolve) => store.submit({ command, actor, request: null }, resolve)),
    anywhere: (command) => gateway.settle({ command, actor, request: { client: `node:${node}`, id: randomUUID() } }, submitMs),
  };
}

function listPeerCopies({ node, store, peers }: BackupServiceParts): readonly PeerCopy[] {
  return joinedMembers(store.world).flatMap(({ name, member, address }) =>
    name === node ? [] : [{ node: name, member, source: peers.at(address) }],
  );
}

/** The remote of these settings, with its credentials. */
function buildRemote({ settings, token, bucketKeys }: BackupServiceParts): Remote {
  if (bucketKeys !== undefined) return { url: settings.remote ?? "", credentials: null, bucketKeys };
  const credentials = token === null ? null : { user: settings.remoteUser, token };
  return { url: settings.remote ?? "", credentials, ca: settings.remoteCa };
}

/** Prunes and packs the repository in the background, one run at a time. It is stopped before a mirror replaces the files. */
class Tidier {
  readonly #home: RepositoryHome;
  readonly #cut: () => Promise<void>;
  readonly #log: Log;
  #running: { readonly done: Promise<void>; readonly stopping: AbortController } | null = null;

  constructor(home: RepositoryHome, cut: () => Promise<void>, log: Log) {
    this.#home = home;
    this.#cut = cut;
    this.#log = log;
  }

  begin(): void {
    if (this.#running !== null) return;
    const stopping = new AbortController();
    const done = this.#tidy(stopping.signal)
      .catch((error: unknown) => {
        if (!stopping.signal.aborted) this.#log.warn("backup-packing", { ...backupFault(error, this.#home.dir) });
      })
      .finally(() => (this.#running = null));
    this.#running = { done, stopping };
  }

  async stop(): Promise<void> {
    this.#running?.stopping.abort();
    await this.#running?.done;
  }

  async #tidy(signal: AbortSignal): Promise<void> {
    const repository = await this.#home.repository();
    await this.#home.exclusive(this.#cut);
    const packed = await consolidate(repository, { pace: ownPace(), signal });
    if (packed !== null)
      this.#log.info("backup-packed", { packs: packed.packsBefore, bytes: packed.bytes, before: packed.bytesBefore });
  }
}
