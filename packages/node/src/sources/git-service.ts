/** Git sources on a member: the real ports of their controller, and the requests that only the leader can answer. */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { fillPath } from "@aether/core/internal/kernel/route";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { gitSourceRoutes, type DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import { gitSources } from "@aether/core/internal/sources/git-source/state";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { listFolder } from "@aether/system/internal/durable-file";
import { waitUntil } from "@aether/system/internal/wait";
import { clientTls } from "../base/pki/tls.ts";
import { makePeerHttp, type PeerHttp } from "../cluster/member/peer-http.ts";
import type { ClusterServices } from "../cluster/module.ts";
import type { NodeController } from "../cluster/runner/controller.ts";
import type { ArtifactService } from "../workloads/artifacts/service.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import type { Follower } from "./follower.ts";
import { gitControllers } from "./git-controller.ts";
import { reportStatus } from "./git/forge.ts";

export interface GitServiceParts extends ClusterServices {
  readonly secrets: MemberSecrets;
  readonly artifacts: ArtifactService;
}

interface Sync {
  readonly round: string;
  readonly done: boolean;
}

const { routes } = gitSourceRoutes;
/** How long a request waits for a poll. The client then repeats it. */
const waitMs = 2_000;
const noLeader = reject("no_leader", "no leader follows the git source at this moment", "try again; see: aether cluster status");

export class GitService {
  readonly controllers: readonly NodeController[];
  readonly #parts: GitServiceParts;
  readonly #followers = new Map<string, Follower>();
  /** Tells the rounds of one follower from those of the next. */
  readonly #ids = new WeakMap<Follower, string>();
  readonly #http: PeerHttp;

  constructor(parts: GitServiceParts) {
    this.#parts = parts;
    const { daemon, cluster, timers, log, gateway } = parts;
    const folder = join(daemon.configuration.dataDir, "git-sources");
    this.#http = makePeerHttp(clientTls(daemon.tls, { clusterId: cluster.id }), undefined, {
      connectionsMax: 16,
      replyBytesMax: 8 * 2 ** 20,
    });
    this.controllers = gitControllers(
      {
        timers,
        log,
        barrier: async () => typeof (await gateway.barrier(waitMs)) === "number",
        // The readers of files are loaded only where a source is followed.
        openRepository: async (name) => (await import("./open-repository.ts")).openRepository(parts, join(folder, name)),
        report: ({ id, row: { spec } }, status, signal) =>
          spec.forge === undefined
            ? Promise.resolve({ isDone: true, fault: "" })
            : reportStatus({ forge: spec.forge, ca: spec.ca, ref: spec.ref }, status, `aether/${cluster.name}/${id}`, {
                lookUp: this.lookUp,
                signal,
              }),
        keepOnly: async (names) => {
          for (const name of await listFolder(folder))
            if (!names().includes(name)) await rm(join(folder, name), { recursive: true, force: true, maxRetries: 3 });
        },
      },
      this.#followers,
    );
  }

  lookUp = (reference: string): Promise<string> => this.#parts.secrets.lookUp(reference, "git");

  /** Without a round, or with one of another leader, it asks for a poll and answers at once. `mayForward` is false for a member's request. */
  async sync(name: string, given: string | undefined, mayForward = true): Promise<Sync | Rejection> {
    const follower = this.#followers.get(name);
    if (follower === undefined) return mayForward ? this.#forward(routes.sync, name, 2 * waitMs, { round: given }) : noLeader;
    const id = this.#ids.getOrInsertComputed(follower, () => randomUUID());
    if (given?.startsWith(`${id}.`) !== true) return { round: `${id}.${follower.ask()}`, done: false };
    const isDone = (): boolean => follower.hasEnded(Number(given.slice(id.length + 1)));
    await waitUntil(isDone, waitMs);
    // A poll also ends with the leadership.
    return { round: given, done: isDone() && this.#followers.get(name) === follower };
  }

  /** Of the drift, or of `proposed` objects. */
  async makePatch(name: string, mayForward: boolean, proposed?: readonly DeclaredObject[]): Promise<DriftPatch | Rejection> {
    const follower = this.#followers.get(name);
    const source = this.#parts.store.world.get(gitSources, name);
    if (follower === undefined)
      return mayForward
        ? this.#forward(proposed ? routes.propose : routes.patch, name, 60_000, proposed && { objects: proposed })
        : noLeader;
    if (source?.row.applied == null)
      return reject("conflict", `git source ${name} has applied no commit`, `see: aether git status ${name}`);
    const failed = (error: unknown) =>
      reject(
        "conflict",
        `cannot ${proposed ? "make the patch" : "read the applied commit"}: ${errorText(error)}`,
        "to get an object as a file: aether export KIND/NAME",
      );
    return follower.makePatch(source, source.row.applied.commit.id, proposed).catch(failed);
  }

  stop(): void {
    this.#http.close();
  }

  async #forward<A>(
    { method, path }: { readonly method: string; readonly path: string },
    name: string,
    withinMs: number,
    body?: object,
  ) {
    const { store, addressOf } = this.#parts;
    const address = store.role.state === "leader" ? undefined : addressOf(store.role.leader);
    const reply =
      address === undefined
        ? null
        : await this.#http.ask(
            method as "GET" | "POST",
            address,
            fillPath(path, () => name),
            withinMs,
            body,
          );
    if (reply?.ok !== true) return noLeader;
    if (reply.status === 200) return reply.body as A;
    const { reason, message, hint } = reply.body as Rejection;
    return reason === "conflict" ? reject(reason, message, hint) : noLeader;
  }
}
