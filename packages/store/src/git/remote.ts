/**
 * Repositories elsewhere: a folder that this machine reaches, a bucket, or a git server over HTTPS. The server's protocol is spoken here and not by
 * isomorphic-git, which holds whole packs in memory, blocks while it makes and reads them, and follows redirects with the credentials.
 */
import type { Environment } from "@aether/cloud/internal/http/outbound";
import { isAbsolute } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { value as reveal } from "effect/Redacted";
import { noPace, type Pace } from "../pace.ts";
import { cloneBucket } from "./bucket-fetch.ts";
import { pushBucket } from "./bucket-push.ts";
import { ObjectDamaged, type Oid } from "./object.ts";
import { ProtocolFault } from "./pkt-line.ts";
import { cloneHttp } from "./remote-fetch.ts";
import { openLocal, pushLocal } from "./remote-local.ts";
import type { HowToPush } from "./push-line.ts";
import { Contested, Diverged, Refused, Unreachable } from "./remote-faults.ts";
import { pushHttp } from "./remote-push.ts";
import { BranchMoved, NoSuchCommit, type Repository } from "./repository.ts";
import type { BucketKeys, SealedBucket } from "./sealed-bucket.ts";
import { type Credentials, type HttpRemote, remoteUrl, shown, unreachable } from "./smart-http.ts";
import { Steps } from "./steps.ts";
import type { Sent, Transfer } from "./transfer.ts";

const idleMsDefault = 30_000;
const workMsDefault = 600_000;
/** Before each further try of a push that met another one. */
const contestedPausesMs = [100, 600, 2_500];

export interface Remote {
  /** `https://…`, `s3:https://…`, `file://…`, or an absolute path. */
  readonly url: string;
  readonly credentials: Credentials | null;
  /** Certificates of authorities to trust in place of the system's, PEM. */
  readonly ca?: string | null;
  /** For a bucket. It is called at each use, because keys change, and rejects with {@link Refused} where one is missing. */
  readonly bucketKeys?: () => Promise<BucketKeys>;
}

/** A folder, a git server or a bucket. */
type Place = string | HttpRemote | SealedBucket;

export const isBucket = (place: Place): place is SealedBucket => typeof place !== "string" && "keyId" in place;

export interface RemoteOptions {
  readonly signal?: AbortSignal;
  /** For all of it; no limit if left out: a slow line is slow, and only silence is a fault. */
  readonly deadlineMs?: number;
  /** For a server that neither sends nor takes anything. */
  readonly idleMs?: number;
  /** The same while it works on what it was sent. */
  readonly workMs?: number;
  /** Where HTTPS_PROXY and NO_PROXY stand; this process's environment if left out. */
  readonly env?: Environment;
  readonly onReceived?: Transfer["onReceived"];
  /** How it rests between steps of a few milliseconds; not at all if left out. */
  readonly pace?: Pace;
}

export type PushOptions = RemoteOptions & Partial<HowToPush>;

/**
 * `refused`: it was asked and said no. `diverged`: it has commits that are not ours. `unreachable`: it is not known whether it was asked.
 * `here`: something is wrong on this computer.
 */
export type Pushed =
  | ({ readonly ok: true } & Sent)
  | Failure<"refused">
  | Failure<"diverged">
  | Failure<"unreachable">
  | Failure<"here">;

export type Cloned =
  | { readonly ok: true; readonly repository: Repository; readonly commit: Oid }
  | Failure<"refused">
  | Failure<"unreachable">
  | Failure<"missing">
  | Failure<"here">;

/**
 * Brings the remote's branch to ours, if that goes on from where it is. A push that was cut off may be done again. One that meets another
 * looks again: most often that was another member, with the same commit.
 */
export async function push(repository: Repository, remote: Remote, options: PushOptions = {}): Promise<Pushed> {
  const done = await outcome(remote, options, async (place, transfer) => {
    for (let tries = 0; ; tries++) {
      // Force only the first try: it must not overwrite a push that arrived meanwhile.
      const how = {
        force: options.force === true && tries === 0,
        append: options.append === true,
        before: options.before ?? null,
      };
      try {
        return { ok: true, ...(await pushOnce(repository, place, how, transfer)) } as const;
      } catch (error) {
        const pauseMs = contestedPausesMs[tries];
        if (pauseMs === undefined || !(error instanceof Contested || error instanceof BranchMoved)) throw error;
        await sleep(pauseMs, undefined, { signal: transfer.signal });
      }
    }
  });
  if (!done.ok && done.kind === "missing") throw new Error("a push looks for no commit by name");
  // The objects that a push sends are ours, so damage counts as a local fault.
  return !done.ok && done.cause instanceof ObjectDamaged ? { ...done, kind: "here" } : done;
}

async function pushOnce(repository: Repository, place: Place, how: HowToPush, transfer: Transfer): Promise<Sent> {
  await repository.refresh();
  const head = await repository.head();
  if (head === null) throw new Refused("there is no backup yet that could be pushed");
  const pushing = { repository, head, transfer };
  if (isBucket(place)) return pushBucket(pushing, place, how);
  if (typeof place !== "string") return pushHttp(pushing, place, how);
  return inFolder(place, () => pushLocal(pushing, place, how), repository.dir);
}

/**
 * The remote's repository for reading. A folder is read where it is, and nothing is written; from elsewhere it comes into `dir`, which is
 * made. `commit`: as a person names it, the newest if left out.
 */
export async function clone(
  remote: Remote,
  dir: string,
  options: RemoteOptions & { readonly commit?: string } = {},
): Promise<Cloned> {
  const done = await outcome(remote, options, async (place, transfer) => {
    const wanted = options.commit ?? "HEAD";
    if (isBucket(place)) return { ok: true as const, ...(await cloneBucket(place, dir, wanted, transfer)) };
    if (typeof place === "string")
      return inFolder(place, async () => {
        const repository = await openLocal(place);
        return { ok: true as const, repository, commit: await repository.resolve(wanted) };
      });
    const repository = await cloneHttp(place, dir, transfer);
    return { ok: true as const, repository, commit: await repository.resolve(wanted) };
  });
  if (done.ok || done.kind !== "diverged") return done;
  throw new Error("a clone cannot diverge");
}

/** For other work at a remote. Rejects with an Error whose message holds no credentials. */
export async function atRemote<T>(
  remote: Remote,
  options: RemoteOptions,
  run: (place: Place, transfer: Transfer) => Promise<T>,
): Promise<T> {
  const done = await outcome(remote, options, async (place, transfer) => ({
    ok: true as const,
    value: await run(place, transfer),
  }));
  if (!done.ok) throw new Error(done.why);
  return done.value;
}

/** Reports a file system error as Unreachable, unless its path lies in `ours`, the local repository. */
async function inFolder<T>(dir: string, run: () => Promise<T>, ours?: string): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!isSystemError(error) || (ours !== undefined && error.path?.startsWith(ours) === true)) throw error;
    throw new Unreachable(`${dir} cannot be used: ${error.message}`, { cause: error });
  }
}

interface Failure<K> {
  readonly ok: false;
  readonly kind: K;
  readonly why: string;
  /** Untrusted (remote-faults.ts), or what a disk says. */
  readonly cause?: Error;
}
type Failed = Failure<"refused"> | Failure<"diverged"> | Failure<"unreachable"> | Failure<"missing"> | Failure<"here">;

/** Runs `run` on the remote's place, within the deadline. An expected failure becomes a result whose text has no credentials. */
async function outcome<T extends { readonly ok: true }>(
  remote: Remote,
  options: RemoteOptions,
  run: (place: Place, transfer: Transfer) => Promise<T>,
): Promise<T | Failed> {
  const { deadlineMs, idleMs = idleMsDefault, workMs = workMsDefault, env = process.env } = options;
  const { onReceived = () => undefined, pace = noPace } = options;
  const ends = [
    ...(deadlineMs === undefined ? [] : [AbortSignal.timeout(deadlineMs)]),
    ...(options.signal === undefined ? [] : [options.signal]),
  ];
  const signal = AbortSignal.any(ends);
  try {
    const place = await resolveRemote(remote, { idleMs, workMs, env, signal });
    return await run(place, { steps: new Steps(pace, signal), signal, onReceived });
  } catch (error) {
    const failed = toFailure(error, signal, remote);
    return { ...failed, why: withoutSecrets(failed.why, remote.credentials) };
  }
}

type Waits = Pick<HttpRemote, "idleMs" | "workMs" | "env" | "signal">;

async function resolveRemote({ url, credentials, ca, bucketKeys }: Remote, waits: Waits): Promise<Place> {
  if (isAbsolute(url)) return url;
  if (bucketKeys !== undefined) return new (await import("./sealed-bucket.ts")).SealedBucket(url, await bucketKeys(), waits);
  if (!url.startsWith("file:")) return { url: remoteUrl(url), credentials, ca: ca ?? null, ...waits };
  try {
    return fileURLToPath(url);
  } catch (cause) {
    throw new Refused(`${url} is no place on this machine`, { cause });
  }
}

/** Turns failures of the remote, the network or the disk into a result. Any other error is a bug, and is rethrown. */
function toFailure(error: unknown, signal: AbortSignal, { url }: Remote): Failed {
  if (error instanceof Diverged) return { ok: false, kind: "diverged", why: error.message };
  if (error instanceof NoSuchCommit) return { ok: false, kind: "missing", why: error.message };
  if (error instanceof Refused || error instanceof BranchMoved || error instanceof ProtocolFault)
    return { ok: false, kind: "refused", why: error.message };
  if (error instanceof ObjectDamaged)
    return { ok: false, kind: "refused", why: `not all of it is intact: ${error.message}`, cause: error };
  if (error instanceof Unreachable) return { ok: false, kind: "unreachable", why: error.message, cause: error };
  const where = url.startsWith("http") && URL.canParse(url) ? shown(new URL(url)) : url;
  if (signal.aborted) return { ok: false, kind: "unreachable", why: unreachable({ where, signal }, error).message };
  // Errors of the server and the network were classified above, so a system error here is local.
  if (isSystemError(error)) return { ok: false, kind: "here", why: error.message, cause: error };
  throw error;
}

/** Whether the error has a `code`, as those of the operating system do. */
const isSystemError = (error: unknown): error is NodeJS.ErrnoException =>
  error instanceof Error && typeof (error as NodeJS.ErrnoException).code === "string";

/** Masks the token in each form in which a server's message may repeat it. */
function withoutSecrets(text: string, credentials: Credentials | null): string {
  if (credentials === null) return text;
  const token = reveal(credentials.token);
  const pair = Buffer.from(`${credentials.user}:${token}`).toString("base64");
  return [token, encodeURIComponent(token), pair].reduce(
    (clean, each) => (each === "" ? clean : clean.replaceAll(each, "***")),
    text,
  );
}
