/** What members do about artifacts by themselves: fetch, verify, collect, and copy to the backups' remote. */
import { heldMs } from "@aether/core/internal/workloads/artifact/decide";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { artifacts, findUsers } from "@aether/core/internal/workloads/artifact/state";
import { RecordArtifactCopies } from "@aether/core/internal/cluster/backup-job/commands";
import { whyCharsMax } from "@aether/core/internal/cluster/backup-job/events";
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { lastRotation } from "@aether/core/internal/identity/rotation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { Repository } from "@aether/store/internal/git/repository";
import { readPoint } from "../../cluster/gateway/operations.ts";
import { BackOff } from "../../cluster/runner/back-off.ts";
import type { ControllerContext, NodeController } from "../../cluster/runner/controller.ts";
import { listBackedUpArtifacts, selectKeptBuilds, type BackedUpArtifact } from "./backed-up.ts";
import { copyToRemote, type SizedArtifact } from "./remote.ts";
import type { ArtifactService } from "./service.ts";
import { buildRetentionOf } from "@aether/core/internal/cluster/cluster/retention";

/**
 * The time between two collections, and the least time for which an unwanted file is kept. It is well above `heldMs`, in which an upload
 * that a quorum holds must get its row.
 */
export const collectMs = 5 * heldMs;
const retryMs = [2_000, 300_000] as const;

export const artifactControllers = (service: ArtifactService): NodeController[] => [
  copies(service),
  upkeep(service),
  remoteCopies(service),
];

/** On every member: fetches the artifacts that it lacks. */
const copies = (service: ArtifactService): NodeController => ({
  name: "artifact-copies",
  runsOn: "member",
  gapMs: 500,
  start: (context) => {
    const attempts = new Attempts(service, context, "artifact-missing");
    service.onDamaged = context.wake;
    return {
      reconcile: async () => {
        const held = new Set(await service.folder.held());
        const missing = listWantedArtifacts(context.world, service).filter(({ digest }) => !held.has(digest));
        await attempts.each(missing, ({ digest, bytes }) => service.obtain(digest, bytes));
        return [];
      },
    };
  },
});

/** Collects garbage and verifies the files. It is separate from `copies`, so that hashing old files does not hold up new ones. */
const upkeep = (service: ArtifactService): NodeController => ({
  name: "artifact-upkeep",
  runsOn: "member",
  start: (context) => {
    const attempts = new Attempts(service, context, "artifact-missing");
    let dueAt = performance.now() + collectMs;
    return {
      reconcile: async () => {
        if (performance.now() >= dueAt) {
          dueAt = performance.now() + collectMs;
          await collectGarbage(service).catch(({ message }: Error) =>
            service.parts.log.warn("artifacts-not-collected", { why: message }),
          );
          // `obtain` verifies a file that is there, and fetches it again if it is damaged.
          await attempts.each(listWantedArtifacts(context.world, service), ({ digest, bytes }) => service.obtain(digest, bytes));
        }
        context.wakeIn(Math.max(0, dueAt - performance.now()));
        return [];
      },
    };
  },
});

type Collector = Pick<ArtifactService, "parts" | "folder" | "signal" | "backedUp" | "backedUpTo" | "namedByBackups"> &
  Partial<Pick<ArtifactService, "heldAnywhere" | "remoteCopy">>;

/** Deletes nothing unless it knows all that rows and backups name. */
export async function collectGarbage(service: Collector, asOf = performance.now()): Promise<void> {
  const { parts, folder, signal } = service;
  if (typeof (await readPoint(parts, "linearizable")) !== "number") return;
  const { world } = parts.store;
  const { last, open } = backupsOf(world);
  if (last !== null) {
    const repository = await Repository.open(parts.backups().dir);
    const head = await repository.head();
    if (service.backedUpTo !== head) service.namedByBackups = await listBackedUpArtifacts(repository, signal);
    service.backedUpTo = head;
    service.backedUp = new Map((await listKeptForBackups(service)).map(({ digest, bytes }) => [digest, bytes]));
    // This member's repository is not at the last backup, or (below) a backup is under way: it may name artifacts that are unknown here.
    if (head !== last.commit) return;
  }
  if (open !== null) return;
  await folder.collect((digest) => service.backedUp.has(digest) || isCurrentArtifact(world, digest), collectMs, asOf);
}

/** No limit takes such an artifact. Its users include the release that a rollback returns to. */
const isCurrentArtifact = (world: World, digest: string): boolean =>
  world.get(artifacts, digest) !== undefined || findUsers(world, digest).length > 0;

async function listKeptForBackups(service: Collector): Promise<readonly BackedUpArtifact[]> {
  const { parts, namedByBackups = [] } = service;
  const { world } = parts.store;
  const retention = buildRetentionOf(world);
  if (Object.keys(retention).length === 0) return namedByBackups;
  const { current = [], old = [] } = Object.groupBy(namedByBackups, ({ digest }) =>
    isCurrentArtifact(world, digest) ? "current" : "old",
  );
  // After a limit is raised, the members would otherwise search for ever for the builds that they have all deleted.
  const held = old.length === 0 ? undefined : await service.heldAnywhere?.();
  const present = old.filter(({ digest }) => held?.has(digest) !== false);
  const allowed = new Set(selectKeptBuilds(present, retention, parts.clock()));
  return [...current, ...present.filter((build) => allowed.has(build) || mayLackAtRemote(service, build.digest))];
}

/** The remote's backups name such a build, and the members may have its only copies. Only the leader knows of each single build. */
function mayLackAtRemote({ parts, remoteCopy }: Collector, digest: string): boolean {
  const { remote } = parts.backups();
  if (remote === null) return false;
  const copy = remoteCopy?.(digest);
  if (copy !== undefined) return copy.state !== "held";
  const { pushed, artifactsFault } = backupsOf(parts.store.world);
  return pushed?.remote !== remote.url || artifactsFault !== undefined;
}

/** On the leader: copies the artifacts to the backups' remote, once a backup has been pushed there. */
const remoteCopies = (service: ArtifactService): NodeController => ({
  name: "artifact-remote",
  gapMs: 500,
  start: (context) => {
    const attempts = new Attempts(service, context, "artifact-not-at-remote");
    const stopping = new AbortController();
    /** By digest, the destination that has it. */
    const copied = new Map<string, string>();
    // A bucket's copies are encrypted with the cluster secret, so each step of a rotation checks them again.
    const destinationOf = (url: string): string => `${url} ${lastRotation(context.world)?.since}`;
    const isPushedTo = (url: string): boolean => backupsOf(context.world).pushed?.remote === url;
    service.remoteCopy = (digest) => {
      const { remote } = service.parts.backups();
      if (remote === null || !context.isActive()) return undefined;
      if (copied.get(digest) === destinationOf(remote.url)) return { state: "held" };
      const why = isPushedTo(remote.url) ? attempts.faultOf(digest) : "no backup has been pushed yet";
      return why === undefined ? { state: "copying" } : { state: "missing", why };
    };
    return {
      reconcile: async () => {
        const { remote } = service.parts.backups();
        if (remote === null || !isPushedTo(remote.url)) return planReports(context.world, "");
        const destination = destinationOf(remote.url);
        const lacking = listWantedArtifacts(context.world, service).filter(({ digest }) => copied.get(digest) !== destination);
        await attempts.each(lacking, async ({ digest, bytes }) => {
          await service.obtain(digest, bytes);
          await copyToRemote(remote, { digest, bytes }, service.folder, stopping.signal);
          copied.set(digest, destination);
        });
        const [fault = ""] = lacking.flatMap(({ digest }) => {
          const why = attempts.faultOf(digest);
          return why === undefined ? [] : `${shortDigest(digest)}: ${why}`;
        });
        return planReports(context.world, fault);
      },
      stop: () => stopping.abort(),
    };
  },
});

/** Reports only when copies begin or cease to fail: the words of a fault may differ with each try. `why` is "" when none fails. */
function planReports(world: World, why: string): readonly Command[] {
  const cluster = theCluster(world);
  const wasWell = backupsOf(world).artifactsFault === undefined;
  if (cluster === undefined || wasWell === (why === "")) return [];
  return [RecordArtifactCopies.of(cluster.id, { why: why.slice(0, whyCharsMax).toWellFormed() })];
}

/** The artifacts that rows or backups name, the smallest first. */
function listWantedArtifacts(world: World, { backedUp }: ArtifactService): SizedArtifact[] {
  const sizes = new Map(backedUp);
  for (const { id, row } of world.all(artifacts)) sizes.set(id, row.bytes);
  return [...sizes].map(([digest, bytes]) => ({ digest, bytes })).toSorted((a, b) => a.bytes - b.bytes);
}

/** Works through artifacts with a back-off for each, so that one that fails holds up no other. Each new cause is logged as `event`. */
class Attempts {
  readonly #context: ControllerContext;
  readonly #warn: (digest: string, why: string) => void;
  #failed = new Map<string, { readonly why: string; readonly wait: BackOff }>();

  constructor({ parts }: ArtifactService, context: ControllerContext, event: string) {
    this.#context = context;
    this.#warn = (digest, why) => parts.log.warn(event, { digest, why });
  }

  faultOf = (digest: string): string | undefined => this.#failed.get(digest)?.why;

  async each(all: readonly SizedArtifact[], act: (artifact: SizedArtifact) => Promise<unknown>): Promise<void> {
    const digests = new Set(all.map(({ digest }) => digest));
    this.#failed = new Map([...this.#failed].filter(([digest]) => digests.has(digest)));
    for (const artifact of all) {
      const { digest } = artifact;
      const { why, wait = new BackOff(...retryMs) } = this.#failed.get(digest) ?? {};
      if (!wait.over(performance.now())) continue;
      try {
        await act(artifact);
        this.#failed.delete(digest);
      } catch (error) {
        if (!this.#context.isActive()) return;
        const { message } = error as Error;
        if (message !== why) this.#warn(digest, message);
        wait.failed(performance.now());
        this.#failed.set(digest, { why: message, wait });
      }
    }
    for (const { wait } of this.#failed.values()) this.#context.wakeIn(Math.max(0, wait.until - performance.now()));
  }
}
