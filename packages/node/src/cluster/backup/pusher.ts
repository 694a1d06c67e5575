/** Pushes the last recorded backup to the remote. It retries until the remote accepts, and overwrites others' commits only if forced. */
import { FailPush, RecordPush } from "@aether/core/internal/cluster/backup-job/commands";
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Pushed, PushOptions } from "@aether/store/internal/git/remote";
import { Untrusted } from "@aether/store/internal/git/remote-faults";
import type { Answer, EventStore } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";
import { backupFault, type BackupFaultText, shortened } from "./fault.ts";
import { BackOff } from "../runner/back-off.ts";

export interface PusherOptions {
  readonly cluster: { readonly name: string };
  /** Null: nothing is pushed. */
  readonly remote: string | null;
  /** The repository's, for hints. */
  readonly dir: string;
  readonly store: Pick<EventStore, "world" | "role">;
  readonly push: (how: Pick<PushOptions, "force" | "append" | "before">) => Promise<Pushed>;
  readonly submit: (command: Command) => Promise<Answer>;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

const failedMs = [5_000, 600_000] as const;

const hints = {
  diverged:
    "the remote has commits that are not of this line: look at it; aether backup push --force replaces them, and --append keeps them",
  refused: "look at [backup] remote, remote_user and remote_token; it is tried again by itself",
  bucket: "look at [volume_backup] repository and region, and at what its keys may do; it is tried again by itself",
  unreachable: "it is tried again by itself",
  untrusted: "[backup] remote_ca names a file with the certificate of the authority that signed it; it is tried again by itself",
  bitbucket:
    "Bitbucket Cloud knows no user git: [backup] remote_user is x-token-auth for a repository's access token, and " +
    "x-bitbucket-api-token-auth for a person's API token",
} as const;

type NotPushed = Exclude<Pushed, { readonly ok: true }>;

export class Pusher {
  readonly #options: PusherOptions;
  readonly #failed = new BackOff(...failedMs);
  /** The recorded commit that is at the remote as far as this leader knows. */
  #done: string | null = null;
  /** The log index of the newest receipt of a push that this leader has seen. */
  #receiptIndex: number | undefined;
  /** Whether a call of `poll` is waiting for its push. */
  #isPollPushing = false;
  /** The push under way, and the log's index that its backup covers. There is one at a time: a large one may take hours. */
  #running: { readonly force: boolean; readonly upTo: number; readonly result: Promise<Pushed> } | null = null;

  constructor(options: PusherOptions) {
    this.#options = options;
  }

  /** One pass of the controller. On the leader, it pushes the newest recorded commit if that is not at the remote. */
  async poll(wakeIn?: (ms: number) => void, world = this.#options.store.world): Promise<void> {
    const { remote, store, now } = this.#options;
    if (store.role.state !== "leader") {
      this.#done = null;
      this.#failed.done();
      return;
    }
    const { last, pushed, pushFailed } = backupsOf(world);
    if (remote === null || last === null || this.#isPollPushing) return;
    // Another member's push has shown that the remote takes backups again.
    if (pushed?.index !== this.#receiptIndex) this.#failed.done();
    this.#receiptIndex = pushed?.index;
    const isAtRemote = pushed?.commit === last.commit && pushed.remote === remote && pushFailed === null;
    if (isAtRemote || this.#done === last.commit) return;
    if (!this.#failed.over(now())) return wakeIn?.(this.#failed.until - now());
    this.#isPollPushing = true;
    try {
      const result = await this.push(false);
      if (result.ok) {
        this.#done = last.commit;
        this.#failed.done();
      } else {
        this.#failed.failed(now());
        wakeIn?.(this.#failed.until - now());
      }
    } finally {
      this.#isPollPushing = false;
    }
  }

  /** Pushes now, or joins a running push of the same backup, and records what came of it. Any member may: all have the same repository. */
  async push(force: boolean, append = false): Promise<Pushed> {
    const upTo = backupsOf(this.#options.store.world).last?.upTo ?? 0;
    while (this.#running !== null) {
      const { result } = this.#running;
      if (this.#running.upTo >= upTo && (this.#running.force || !force) && !append) return result;
      await result;
    }
    const result = this.#push(force, append).finally(() => (this.#running = null));
    this.#running = { force, upTo, result };
    return result;
  }

  async #push(force: boolean, append: boolean): Promise<Pushed> {
    const { cluster, remote, dir, push, submit, log } = this.#options;
    if (remote === null) throw new Error("there is no remote to push to");
    const result = await push({ force, append, ...this.#before(remote) });
    const { last } = backupsOf(this.#options.store.world);
    if (result.ok) {
      // `as` is the commit's id at the remote. It differs where the history was cut off here, since copies of the commits are pushed then.
      const { pushed: commit, as, bytes } = result;
      log.info("backup-pushed", { commit, remote, bytes });
      await submit(RecordPush.of(cluster.name, { commit, remote, ...(as === commit ? {} : { as }) }));
    } else {
      const { why, hint } = pushFault(result, dir, remote);
      log.warn("backup-push-failed", { kind: result.kind, why });
      const diverged = result.kind === "diverged";
      if (last !== null)
        await submit(FailPush.of(cluster.name, { commit: last.commit, remote, why, hint, ...(diverged && { diverged }) }));
    }
    return result;
  }

  /** The last recorded push to this remote. */
  #before(remote: string): Pick<PushOptions, "before"> {
    const { pushed } = backupsOf(this.#options.store.world);
    return { before: pushed?.remote === remote ? { commit: pushed.commit, as: pushed.as ?? pushed.commit } : null };
  }
}

/** Why a push failed, and what to do about it. The kind "here" means that the fault is this node's. `dir` is its repository's folder. */
export function pushFault(failed: NotPushed, dir: string, remote: string): BackupFaultText {
  if (failed.kind !== "here") return { why: shortened(failed.why), hint: chooseHint(failed, remote) };
  const { why, hint } = backupFault(failed.cause ?? failed.why, dir);
  return { why: shortened(`this node could not prepare it: ${why}`), hint };
}

function chooseHint({ kind, why, cause }: Exclude<NotPushed, { readonly kind: "here" }>, remote: string): string {
  if (isBucketUrl(remote)) return kind === "refused" ? hints.bucket : pushHint(kind);
  if (cause instanceof Untrusted) return hints.untrusted;
  const isUnknownUser = why.includes("(401)") && remote.startsWith("https://bitbucket.org/");
  return isUnknownUser ? hints.bitbucket : pushHint(kind);
}

export const pushHint = (kind: keyof typeof hints): string => hints[kind];
