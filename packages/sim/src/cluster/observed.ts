/** Wrappers around the product's log, snapshots and state machine. They report each call to the run's history and check its rules. */
import { ScanComparison } from "@aether/core/internal/testing/full-scan";
import {
  type Entry,
  Kind,
  type LogStorage,
  type LogView,
  type Membership,
  type NodeId,
  type SnapMeta,
  type SnapshotStore,
  type StateMachine,
} from "@aether/raft/internal/types";
import type { FileFolder } from "@aether/store/internal/file-folder";
import type { LogPorts } from "@aether/store/internal/log/start";
import type { EventStore } from "@aether/store/internal/types";
import { presentBuild } from "../builds/build.ts";
import { checkIndexes, scanEveryEntries } from "../checks/indexes.ts";
import { hold } from "../checks/violation.ts";
import type { Cluster } from "./cluster.ts";
import type { SimNode } from "./node.ts";

/** Checks that a log is never written again after a failed write: the outcome of that write is unknown, and later ones would follow it. */
export function observedPorts(cluster: Cluster, node: SimNode, { keyValue, guard }: LogPorts): LogPorts {
  let failed = "";
  return {
    guard,
    keyValue: {
      ...keyValue,
      batch: async (ops, options) => {
        const why = (): string => `${node.name} writes to its log, which has failed a write: ${failed}`;
        cluster.observe(() => hold(failed === "", "a log that failed a write is not written any more", why));
        await keyValue.batch(ops, options).catch((error: unknown) => {
          failed = String(error);
          throw error;
        });
      },
    },
  };
}

/** A snapshot must not replace a log that holds the snapshot's last entry, because acknowledged entries may follow it there. */
function checkKept(view: LogView, { id: { index, term } }: SnapMeta, member: NodeId): void {
  const why = (): string => `member ${member} begins its log anew at ${index}/${term}, which it has`;
  hold(view.term(index) !== term, "a snapshot replaces no log that holds its entry", why);
}

/** Tells the history which entries each append overwrites, and when the new ones are durable. */
export function observedLog(cluster: Cluster, storage: LogStorage, member: NodeId): LogStorage {
  const { history } = cluster;
  return {
    view: storage.view,
    append: async (batches) => {
      for (const { snap } of batches) if (snap !== null) cluster.observe(() => checkKept(storage.view, snap, member));
      history.replaces(member, batches);
      await storage.append(batches);
      history.durable(member, batches);
    },
    compact: (upTo) => storage.compact(upTo),
    stats: () => storage.stats(),
    close: () => storage.close(),
  };
}

/** The product sets a damaged snapshot aside by renaming it, which is reported here. No other rename may replace a file. */
function observedFiles(cluster: Cluster, node: SimNode, files: FileFolder): FileFolder {
  return {
    ...files,
    rename: (from, to) => {
      if (to.endsWith(".damaged")) cluster.snapshotDamaged(node, from);
      else
        cluster.observe(() =>
          hold(!node.disk.snapshots.has(to), "a snapshot that counts is not replaced", () => `${node.name}: ${to}`),
        );
      return files.rename(from, to);
    },
  };
}

/** Opens a node's snapshots, and checks that opening has set every damaged one aside. A snapshot "counts" when the store may use it. */
export async function openWholeSnapshots(cluster: Cluster, node: SimNode, files: FileFolder): Promise<SnapshotStore> {
  const { snapshots } = node.disk;
  const damaged = [...snapshots.damaged().keys()].filter((name) => name.endsWith(".snap"));
  const store = await node.build.openSnapshotsOn(observedFiles(cluster, node, files));
  const stillInUse = damaged.find((name) => snapshots.damaged().has(name));
  cluster.observe(() => hold(stillInUse === undefined, "a damaged snapshot does not count", () => `${node.name}: ${stillInUse}`));
  return observedSnapshots(cluster, node, store);
}

/** A snapshot counts once it is made or received whole: then no crash may take it away, but newer ones may have taken its place. */
function observedSnapshots(cluster: Cluster, node: SimNode, store: SnapshotStore): SnapshotStore {
  const { snapshots } = node.disk;
  const check = (meta: SnapMeta): void => {
    const { id } = meta;
    const named = (name: string): boolean => name.startsWith(`${id.index}-${id.term}-`) && name.endsWith(".snap");
    const newest = store.latest();
    const replaced = newest !== null && newest.id.index > id.index && !store.has(meta);
    if (cluster.plan.defect === "lyingDisk" || replaced) return;
    const why = (): string => `${node.name}: a crash could take the one at ${id.index} away`;
    cluster.observe(() => hold(snapshots.isDurable(named), "a snapshot that counts is durable", why));
    // Only damage from before the file got its final name is the product's to notice here. A file may rot at any time after that.
    const before = [...snapshots.damaged()].find(([name, as]) => named(name) && !named(as));
    const which = (): string => `${node.name} takes the one at ${id.index}, damaged as ${before?.[1]}`;
    cluster.observe(() => hold(before === undefined, "a snapshot that counts is whole", which));
  };
  return {
    create: async (at, membership, digest, rows) => {
      const made = await store.create(at, membership, digest, rows);
      check(made);
      return made;
    },
    latest: () => store.latest(),
    has: (m) => store.has(m),
    check: (m) => store.check(m),
    read: (m, offset, max) => store.read(m, offset, max),
    begin: async (m) => {
      const writer = await store.begin(m);
      return {
        get offset() {
          return writer.offset;
        },
        write: async (offset, bytes, crc) => {
          await writer.write(offset, bytes, crc);
          cluster.onReceived(node, "a piece");
        },
        commit: async () => {
          await writer.commit();
          check(m);
          cluster.onReceived(node, "all");
        },
        abort: () => writer.abort(),
      };
    },
  };
}

/** The commit of a membership change must be durable before the change is applied, since the members that it removes may never return. */
function checkCommit(node: SimNode, [first]: readonly Entry[]): void {
  if (first?.kind !== Kind.config) return;
  const commit = node.hardRecord()?.hard.commit ?? 0;
  const why = (): string => `${node.name} applies the change ${first.index}, its disk knows of commit ${commit}`;
  hold(commit >= first.index, "a change is applied when its commit is durable", why);
}

/**
 * Wraps the store's state machine. After each change it compares the state's digest with the other members' at the same index, and now and
 * then it compares the store's indexes with a full scan of its rows.
 */
export function observedStore(cluster: Cluster, node: SimNode, store: EventStore, log: LogView, member: NodeId): StateMachine {
  const { history, world } = cluster;
  const inner = store.stateMachine;
  const compareDigest = (): void => {
    const { index, digest } = store.stateDigest();
    history.digest(member, index, digest);
    world.mix(digest);
  };
  const comparison = new ScanComparison(cluster.rules.nouns);
  const scan = (): void => {
    if (node.build === presentBuild) cluster.observe(() => checkIndexes(comparison, node.name, store));
  };
  scan();
  return {
    get applied() {
      return inner.applied;
    },
    apply: (entries, membership: Membership) => {
      cluster.observe(() => {
        history.applies(member, entries, { membership, log, now: world.now });
        checkCommit(node, entries);
      });
      inner.apply(entries, membership);
      cluster.observe(compareDigest);
      if (entries.some(({ index }) => index % scanEveryEntries === 0)) scan();
    },
    restore: async (m, src: SnapshotStore) => {
      await inner.restore(m, src);
      history.counts.restores += 1;
      world.record(node.name, `restores the snapshot at ${m.id.index}`);
      cluster.observe(compareDigest);
      scan();
    },
    snapshot: (src) => inner.snapshot(src),
    onRole: (role) => {
      cluster.observe(() => {
        if (!history.leads(member, role)) return;
        world.record(node.name, `leads term ${role.term}`);
        if (node.running !== null) cluster.elected(node, node.running, role.term);
      });
      inner.onRole(role);
    },
    onDropped: (runs) => inner.onDropped(runs),
  };
}
