/** The leader asks Vault and the cloud's store for the versions of the secrets that running workloads name (docs/internals/workloads.md). */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, skipSweepsFor, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { secretStores, storeFor } from "@aether/core/internal/workloads/secret-store/state";
import { RecordSecretStoreOutage } from "@aether/core/internal/workloads/secret-store-outage/commands";
import { secretStoreOutages } from "@aether/core/internal/workloads/secret-store-outage/state";
import { checkEveryMs, followedPathsOf, storeToCheck } from "@aether/core/internal/workloads/secret-version/checked";
import { ReconcileSecretVersion, RecordSecretVersion } from "@aether/core/internal/workloads/secret-version/commands";
import { secretVersions } from "@aether/core/internal/workloads/secret-version/state";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { SecretFault } from "./fault.ts";

export interface VersionPorts {
  /** Undefined: the store has no versions. */
  readonly versionOf: (path: string) => Promise<string | undefined>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

/** Each store is read in batches with a pause between them, so at most 16 times a second. */
export const batchMax = 4;
const pauseMs = 250;

export const versionCheckController = (ports: VersionPorts): NodeController => ({
  name: "check-secret-versions",
  start: (context) => new VersionCheck(ports, context),
});

/** The paths to check at one store. Each store has its own queue, so that one that hangs delays no other. */
interface Queue {
  /** Never read by this leader. They go first: a change before the first read is missed. */
  readonly fresh: Set<string>;
  /** When each other path was read, oldest first. */
  readonly read: Map<string, number>;
  /** Infinity while a batch is under way. */
  resumeAt: number;
}

class VersionCheck implements Reconciler {
  readonly #ports: VersionPorts;
  readonly #context: ControllerContext;
  /** By the store's name. */
  readonly #queues = new Map<string, Queue>();
  #commands: Command[] = [];

  constructor(ports: VersionPorts, context: ControllerContext) {
    this.#ports = ports;
    this.#context = context;
  }

  reconcile(wakeup: Wakeup): readonly Command[] {
    const { world } = this.#context;
    // These rows only record what the checks have found.
    skipSweepsFor(wakeup, [secretVersions.name, secretStoreOutages.name]);
    if (changedIds(wakeup, secretStores.name).length > 0) this.#queues.clear();
    for (const path of pathsToEnter(world, wakeup)) this.#enter(path);
    for (const [name, queue] of this.#queues) {
      const store = world.get(secretStores, name)?.row;
      if (store === undefined) this.#queues.delete(name);
      else this.#advance(name, queue, checkEveryMs(store));
    }
    // No later read could end the outage of a store that has no paths to check, so it ends here.
    for (const { id } of world.all(secretStoreOutages)) if (!this.#hasPathsToCheck(id)) this.#recordOutage(id, null);
    return this.#commands.splice(0);
  }

  #hasPathsToCheck(name: string): boolean {
    const queue = this.#queues.get(name);
    return queue !== undefined && queue.fresh.size + queue.read.size > 0;
  }

  /** `why` is null when the store works. Only the beginning and the end of an outage are recorded. */
  #recordOutage(name: string, why: string | null): void {
    const { world } = this.#context;
    const isChange = (world.get(secretStoreOutages, name) === undefined) !== (why === null);
    if (isChange) this.#commands.push(RecordSecretStoreOutage.of(name, { why }));
  }

  #enter(path: string): void {
    const name = storeFor(this.#context.world, path)?.id;
    if (name === undefined) return this.#forget(path);
    const queue = this.#queues.getOrInsertComputed(name, () => ({ fresh: new Set(), read: new Map(), resumeAt: 0 }));
    if (!queue.read.has(path)) queue.fresh.add(path);
  }

  #forget(path: string): void {
    if (this.#context.world.get(secretVersions, path) !== undefined) this.#commands.push(ReconcileSecretVersion.of(path, {}));
  }

  /** Starts the store's next batch if one is due: new paths first, then those that were last read `everyMs` ago. */
  #advance(name: string, queue: Queue, everyMs: number): void {
    const { world, wakeIn, wake } = this.#context;
    const now = this.#ports.now();
    if (queue.resumeAt === Infinity) return;
    if (now < queue.resumeAt) return wakeIn(queue.resumeAt - now);
    const batch: string[] = [];
    while (batch.length < batchMax) {
      const [fresh] = queue.fresh;
      const [oldest] = queue.read;
      const path = fresh ?? (oldest !== undefined && oldest[1] + everyMs <= now ? oldest[0] : undefined);
      if (path === undefined) break;
      queue.fresh.delete(path);
      queue.read.delete(path);
      if (storeToCheck(world, path)?.id === name) batch.push(path);
      else this.#forget(path);
    }
    for (const path of batch) queue.read.set(path, now);
    const [readAt] = queue.read.values();
    if (batch.length === 0) return readAt === undefined ? undefined : wakeIn(readAt + everyMs - now);
    queue.resumeAt = Infinity;
    void Promise.all(batch.map((path) => this.#check(path))).then((outages) => {
      // The store has an outage only if every read of the batch says so.
      const outage = outages.includes(null) ? null : (outages[0] ?? null);
      queue.resumeAt = this.#ports.now() + (outage === null ? pauseMs : everyMs);
      this.#recordOutage(name, outage);
      wake();
    });
  }

  /** Why the store cannot be read, or null. A fault of one secret is no outage: a workload that meets it shows it. */
  async #check(path: string): Promise<string | null> {
    try {
      const version = await this.#ports.versionOf(path);
      if (version !== undefined && version !== this.#context.world.get(secretVersions, path)?.row.version)
        this.#commands.push(RecordSecretVersion.of(path, { version }));
      return null;
    } catch (error) {
      return error instanceof SecretFault && !error.isOutage ? null : errorText(error);
    }
  }
}

/** The paths that may newly need checking. A path that no longer needs it is dropped when its turn comes. */
function pathsToEnter(world: World, wakeup: Wakeup): readonly string[] {
  const hasStores = world.count(secretStores) > 0;
  if (wakeup.sweep || changedIds(wakeup, secretStores.name).length > 0)
    return [
      ...Array.from(world.all(secretVersions), ({ id }) => id),
      ...(hasStores ? [...world.all(workloads)].flatMap(({ row }) => followedPathsOf(row)) : []),
    ];
  if (!hasStores) return [];
  const changed = changedIds(wakeup, workloads.name).flatMap((id) => world.get(workloads, id) ?? []);
  return [...changed.flatMap(({ row }) => followedPathsOf(row)), ...changedIds(wakeup, secrets.name)];
}
