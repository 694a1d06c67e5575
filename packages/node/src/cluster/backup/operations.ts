/**
 * The work behind the API's routes for the cluster's backups: list, show, diff, verify, take and push. A backup is a commit in the git
 * repository of which each member has a copy. It is recorded when the log has its receipt, and this member's copy may lack it for a moment
 * after that.
 */
import { RequestBackup } from "@aether/core/internal/cluster/backup-job/commands";
import type * as shapes from "@aether/core/internal/cluster/backup-job/shapes";
import { changesMax, listLimitDefault, thingsLimitDefault } from "@aether/core/internal/cluster/backup-job/shapes";
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { BackupFault } from "@aether/core/internal/cluster/backup-format/thing-files";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { BackupReader } from "@aether/store/internal/backup/backup-reader";
import { ObjectDamaged, type Oid } from "@aether/store/internal/git/object";
import { NoSuchCommit } from "@aether/store/internal/git/repository";
import { waitUntil } from "@aether/system/internal/wait";
import { readPoint, submitCommand, type Asked, type OperationDeps } from "../gateway/operations.ts";
import { checkAudit } from "./audit-check.ts";
import type { Behind } from "./catch-up.ts";
import { backupFault } from "./fault.ts";
import { chosenBy, type Chosen } from "@aether/core/internal/cluster/backup-format/plan";
import { nameManySubjects } from "@aether/core/internal/monitoring/finding/named-finding";
import { differencesToState, orderInTurns, planSummary, digestInTurns, planOfChanges } from "./plan-answer.ts";
import { pushFault } from "./pusher.ts";
import type { BackupService } from "./service.ts";

export interface BackupDeps extends OperationDeps {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly backups: BackupService;
  /** The digests whose bytes a member has. Default: none. */
  readonly heldArtifacts?: () => Promise<ReadonlySet<string>>;
  /** The clock that dates the log's entries, in Unix milliseconds. */
  readonly clock: () => number;
}

type Answer<S extends { readonly Type: unknown }> = Promise<S["Type"] | Rejection>;

/** Concurrent requests that read the repository. Each may go through a whole commit. */
const readingsMax = 8;
/** How long a backup may take that somebody waits for. */
const takenMs = 290_000;

/** How long a request waits for what this node has to fetch before it can answer. */
const fetchMs = 6_000;
/** A list shows what is here by then. */
const listFetchMs = 1_000;
/** The deadline of the read barrier by which this node learns which commit was recorded last. */
const newestReadMs = 2_000;

/** Carries a rejection out of the work in {@link reading}, which returns it. */
class Refused extends Error {
  override readonly name = "Refused";
  readonly rejection: Rejection;

  constructor(rejection: Rejection) {
    super(rejection.message);
    this.rejection = rejection;
  }
}

/** Runs `work` over this member's repository; what is wrong with the repository, or with the name of a commit, is a refusal. */
export async function reading<A>(d: BackupDeps, work: (reader: BackupReader) => Promise<A>): Promise<A | Rejection> {
  if (d.backups.readings.size >= readingsMax)
    return reject("too_many", `${readingsMax} requests are reading this node's backups`, "ask another node, or later");
  const own = Symbol("reading");
  d.backups.readings.add(own);
  try {
    return await work(await d.backups.reader());
  } catch (error) {
    if (error instanceof Refused) return error.rejection;
    if (error instanceof NoSuchCommit) return reject("not_found", error.message, "aether backup list shows what there is");
    if (error instanceof RangeError) return reject("invalid", error.message, "for example setting/cpu_*, node/n1, or a noun");
    if (error instanceof ObjectDamaged) {
      d.backups.damageCheck?.request();
      return reject("conflict", error.message, backupFault(error, d.backups.home.dir).hint);
    }
    if (error instanceof BackupFault) return reject("conflict", error.message, "aether backup verify names what is damaged");
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    const { why, hint } = backupFault(error, d.backups.home.dir);
    return reject("not_ready", `this node's backups cannot be read: ${why}`, hint);
  } finally {
    d.backups.readings.delete(own);
  }
}

/**
 * Resolves a commit name that a user gave, and first fetches recorded commits that only other nodes have. "HEAD" and "main" mean the last
 * recorded commit. Call in {@link reading}. Rejects with NoSuchCommit when no recorded commit has that name.
 */
export async function commitNamed(d: BackupDeps, reader: BackupReader, name: string): Promise<Oid> {
  const { repository } = reader;
  const newest = name === "HEAD" || name === "main";
  if (!newest) {
    const here = await repository.resolve(name).catch(orNone);
    if (here !== null) return here;
  }
  // Only after a read barrier does this member know the last recorded commit. Without one, a name that is not found may still exist.
  const at = d.store.role.leader === 0 ? null : await d.gateway.barrier(newestReadMs);
  await upToDate(d, reader, newest ? "the newest commit" : `commit ${name}`);
  if (newest || typeof at === "number") return repository.resolve(name);
  return repository.resolve(name).catch((error: unknown) => {
    if (!(error instanceof NoSuchCommit)) throw error;
    const why = at?.message ?? "no leader is known";
    throw new Refused(reject("not_ready", `${error.message}, and the cluster cannot be asked for it: ${why}`, at?.hint));
  });
}

function orNone(error: unknown): null {
  if (error instanceof NoSuchCommit) return null;
  throw error;
}

/** Brings the repository up to what was recorded last, or refuses. `wanted`: what for. */
export async function upToDate(d: BackupDeps, reader: BackupReader, wanted: string): Promise<void> {
  const behind = await d.backups.newest(fetchMs);
  if (behind !== null) throw new Refused(lacking(wanted, behind));
  await reader.repository.refresh();
}

function lacking(wanted: string, { commit, holders, why }: Behind): Rejection {
  const fetched = why === "" ? "it is being fetched" : `it cannot be fetched: ${why}`;
  const message = `${wanted}: this node's repository lacks commit ${commit.slice(0, 12)}, which was recorded last; ${fetched}`;
  const others =
    holders.length === 0 ? "" : `${holders.join(", ")} ${holders.length === 1 ? "holds" : "hold"} it: ask there, or `;
  return reject("not_ready", message, `${others}try again in a moment; aether backup list shows what is here`);
}

export function listBackups(d: BackupDeps, limit: number = listLimitDefault): Answer<typeof shapes.BackupsAnswer> {
  return reading(d, async (reader) => {
    const { store, backups } = d;
    await backups.newest(listFetchMs);
    await reader.repository.refresh();
    const { head, files } = await backups.home.listing(false);
    const row = backupsOf(store.world);
    const listed: (typeof shapes.Backup.Type)[] = [];
    let pushed = false;
    for await (const backup of reader.list(limit)) {
      // The list is newest first, so all backups from the pushed one on count as pushed.
      pushed ||= row.pushed?.commit === backup.commit;
      listed.push({ ...backup, pushed, recorded: row.last !== null && backup.index <= row.last.upTo });
    }
    const { enabled, intervalMs, debounceMs, keep, remote } = backups.settings;
    return {
      index: store.applied,
      head,
      repository: { path: backups.home.dir, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0) },
      schedule: { enabled, intervalMs, debounceMs, keep, remote },
      ...row,
      backups: listed,
    };
  });
}

export function showBackup(d: BackupDeps, name: string): Answer<typeof shapes.BackupAnswer> {
  return reading(d, async (reader) => {
    const commit = await commitNamed(d, reader, name);
    const manifest = await reader.manifest(commit);
    const { message, parents } = await reader.repository.commit(commit);
    const changed: (typeof shapes.BackupAnswer.Type)["changes"][number][] = [];
    for await (const { noun, id, kind } of reader.changesOf(commit)) changed.push({ noun, id, kind });
    const changes = (await orderInTurns(d.registry, changed)).slice(0, changesMax);
    const index = d.store.applied;
    return {
      index,
      commit,
      manifest,
      message,
      at: manifest.at,
      parent: parents[0] ?? null,
      changes,
      changesTotal: changed.length,
    };
  });
}

/** The differences from a commit to another commit, or to the current state. `only` has comma-separated patterns of things. */
export async function diffBackup(
  d: BackupDeps,
  name: string,
  {
    to = "now",
    only = "",
    limit = thingsLimitDefault,
  }: { readonly to?: string; readonly only?: string; readonly limit?: number },
): Answer<typeof shapes.BackupPlan> {
  const at = to === "now" ? await readPoint(d, "linearizable") : d.store.applied;
  if (typeof at !== "number") return at;
  const patterns = only.split(",").filter((pattern) => pattern !== "");
  return reading(d, async (reader) => {
    const chosen = chosenBy(d.registry, patterns, nameManySubjects(d.store.world));
    const from = await commitNamed(d, reader, name);
    const target = to === "now" ? null : await commitNamed(d, reader, to);
    if (target === null) return toNow(d, reader, from, chosen, limit);
    const plan = await planOfChanges(d.registry, reader.changes(from, target), chosen);
    return {
      index: d.store.applied,
      ...planSummary(d.store.world, plan, { from, to: target, limit }),
      digest: await digestInTurns(plan),
    };
  });
}

/** The diff from a commit to the current state. The state is frozen, so that no entry is seen in part. */
async function toNow(d: BackupDeps, reader: BackupReader, from: string, chosen: Chosen, limit: number) {
  const state = await d.store.freeze();
  try {
    const plan = await differencesToState(d.registry, state, reader.things(from), chosen);
    return {
      index: state.index,
      ...planSummary(d.store.world, plan, { from, to: "now", limit }),
      digest: await digestInTurns(plan),
    };
  } finally {
    await state.close();
  }
}

/** Checks that a commit is intact, and that the audit digest in its manifest agrees with the log. */
export function verifyBackup(d: BackupDeps, name?: string): Answer<typeof shapes.VerifyAnswer> {
  return reading(d, async (reader) => {
    const { commit, sound, objects, files, faults, manifest } = await reader.verify(await commitNamed(d, reader, name ?? "HEAD"));
    if (!sound) d.backups.damageCheck?.request();
    const why = "the manifest cannot be read";
    const audit = manifest === null ? { checked: false, why, agrees: true } : await checkAudit(manifest, d.store);
    const all = audit.agrees ? faults : [...faults, { path: "manifest.json", what: audit.why }];
    const { checked } = audit;
    return {
      index: d.store.applied,
      sound: sound && audit.agrees,
      commit,
      objects,
      files,
      faults: all,
      audit: { checked, why: audit.why },
    };
  });
}

/**
 * Requests a backup, and resolves when one is recorded that covers the request. It also tries to fetch that commit into this node's
 * repository.
 */
export async function triggerBackup(d: BackupDeps, asked: Asked, cause: string): Answer<typeof shapes.BackupTaken> {
  const requested = await submitCommand(d, asked, RequestBackup.unparsed(d.cluster.name, { cause }));
  if ("rejected" in requested) return requested;
  const isCovered = (index = -1): boolean => index >= requested.index;
  const { last, failed } = await waitUntil(() => backupsOf(d.store.world), takenMs, {
    isDone: (seen) => isCovered(seen.last?.upTo) || isCovered(seen.failed?.request),
  });
  if (last !== null && isCovered(last.upTo)) {
    const { commit, upTo, tookMs, bytes, things, changed, holders, note } = last;
    // A failed fetch does not fail the backup: other members hold the commit, and a later read here reports the failure.
    await d.backups.newest(fetchMs).catch(() => undefined);
    return { commit, index: upTo, tookMs, bytes, things, changed, holders, note, new: bytes > 0 };
  }
  if (failed !== null && isCovered(failed.request))
    return reject("not_ready", `the backup was not written: ${failed.why}`, failed.hint);
  const message = `asked for at index ${requested.index}, and neither written nor failed within ${takenMs / 1_000} s`;
  return reject("deadline", message, "aether backup list shows it when it is there");
}

export async function pushBackup(d: BackupDeps, force: boolean, append = false): Answer<typeof shapes.PushAnswer> {
  if (force && append)
    return reject("invalid", "a push cannot both replace the remote's commits and keep them", "choose force or append");
  const { remote } = d.backups.settings;
  if (remote === null)
    return reject(
      "conflict",
      "there is no remote to push to",
      "give [volume_backup] an S3 bucket, or [backup] a remote, in cluster.toml",
    );
  const behind = await d.backups.newest(fetchMs);
  // Pushing an outdated repository is harmless, but forcing it could replace newer commits at the remote, and appending bury them.
  if (behind !== null && force) return lacking("a forced push", behind);
  if (behind !== null && append) return lacking("a push that appends", behind);
  const pushed = await d.backups.pushNow(force, append);
  if (pushed.ok) {
    const { pushed: commit, as } = pushed;
    return { index: d.store.applied, commit, ...(as === commit ? {} : { as }), remote, forced: force };
  }
  const { why, hint } = pushFault(pushed, d.backups.home.dir, remote);
  const what = pushed.kind === "here" ? `nothing was pushed: ${why}` : `${remote} did not take it: ${why}`;
  return reject(pushReasons[pushed.kind], what, hint);
}

const pushReasons = { diverged: "conflict", refused: "forbidden", unreachable: "not_ready", here: "not_ready" } as const;
