/**
 * A process on a node's disk puts the product's parts together as aetherd does: log, event store, the rejoin check,
 * driver, the rounds of peer statuses, the controllers.
 */
import type { Boot, LogStorage, NodeId, OpenVerdict, SnapshotStore } from "@aether/raft/internal/types";
import type { EventStore, EventStoreOptions } from "@aether/store/internal/types";
import { presentBuild } from "../builds/build.ts";
import type { Device } from "../disk/device.ts";
import { leaderLink } from "./leader-link.ts";
import type { makeProcessClock } from "../world/process-clock.ts";
import type { Process } from "../world/world.ts";
import type { Cluster } from "./cluster.ts";
import { startControllers } from "./controllers.ts";
import { startRounds, checkRejoin } from "./peer-status.ts";
import { clusterId } from "../world/names.ts";
import type { MemberClock } from "./member-clock.ts";
import type { SimNode } from "./node.ts";
import { observedLog, observedPorts, observedStore, openWholeSnapshots } from "./observed.ts";

export interface StartParts {
  readonly cluster: Cluster;
  readonly node: SimNode;
  readonly process: Process;
  readonly device: Device;
  readonly clock: ReturnType<typeof makeProcessClock>;
  readonly clusterClock: MemberClock["cluster"];
}

const limits = { maxMsgBytes: 4096, maxRoundBytes: 16 * 1024, maxInflightMsgs: 16, maxApplyBytes: 16 * 1024 };

/**
 * Starts a member on the node's disk. It ends early, and the node loses its number, if the log or the rows are unusable or the rejoin check
 * finds the disk outdated. Rejects when the disk fails.
 */
export async function startOn(parts: StartParts): Promise<void> {
  const { cluster, node, process, device, clock } = parts;
  const { world, history, plan } = cluster;
  const member = node.member as NodeId;
  const watermarks = await node.build.openWatermarksOn(node.disk.watermarks.on(device), clusterId);
  node.watermarks = watermarks;
  const { torn } = node.disk.log.database;
  const identity = { clusterId, nodeId: member };
  const watermark = watermarks.of(member)?.index ?? 0;
  const ports = observedPorts(cluster, node, node.disk.log.ports(device));
  const pace = { everyMs: 100, everyEntries: 16 };
  const { verdict, storage } = await node.build.startLog(ports, identity, {
    clock,
    torn,
    cacheBytes: 16 * 1024,
    pace,
    floor: watermark,
  });
  if (storage === undefined) return node.lost(verdict);
  const { view } = storage;
  // Tells the history what this disk holds after the crash: a snapshot for all before the log's first entry, and then each entry.
  history.standsOn(member, view.first() - 1);
  for (let i = view.first(); i <= view.last().index; i++) {
    const [entry] = view.read(i, i + 1, 1) as [never];
    history.holds(member, entry, view.term(i - 1) as number);
  }
  const boot = bootOf(verdict);
  const onFatal = (error: Error): never => {
    cluster.ended(node, process, error);
    // In the product this call ends the process. Here it returns, but the process is dead, so its timers and writes no longer run.
    return undefined as never;
  };
  const files = node.disk.snapshots.open(device, cluster.stream(`files/${node.name}`));
  const snapshots = await openWholeSnapshots(cluster, node, files);
  const store = await openStore(parts, storage, snapshots, boot, onFatal);
  if ("refused" in store) return cluster.refused(node, store.refused);
  // Opening the store has checked every stored row, so no corruption of them is left undetected.
  node.stateRotten = false;
  const opened = { member, store, storage, last: boot.last, term: boot.hard.term };
  node.opened = opened;
  const refused = await checkRejoin(cluster, node, process, opened);
  if (refused !== null) return cluster.refused(node, refused);
  cluster.takesPart(node);
  const endpoint = cluster.network.join(member, node.name, process, snapshots, node.build);
  const driver = node.build.startDriver({
    id: member,
    boot: { ...boot, applied: store.stateMachine.applied, membership: store.membership },
    log: observedLog(cluster, storage, member),
    snapshots,
    transport: endpoint,
    stateMachine: observedStore(cluster, node, store, view, member),
    clock,
    rng: () => cluster.stream(`rng/${node.name}`).next(),
    addressOf: (id) => `sim:${id}`,
    options: { ...node.build.defaultDriverOptions, ...raftPace(plan), ...(!plan.holdsAsShipped && { holdMs }), onFatal },
    limits: { ...node.build.defaultLimits, ...limits },
    checks: "full",
  });
  store.attach(driver);
  const link = leaderLink(cluster, node, process);
  const random = (): number => cluster.stream(`gateway/${node.name}`).next();
  const gateway = node.build.makeGateway({ store, link, now: () => clock.now(), random, timers: clock });
  const running = { ...opened, driver, endpoint, gateway };
  node.running = running;
  world.record(node.name, `runs as member ${member}, log ${view.first()}..${view.last().index}, applied ${store.applied}`);
  node.heard = [];
  startControllers(parts, running);
  startRounds(cluster, node, process, running, watermarks);
}

/** As long as from one of the fastest heartbeats to the next, so that a held append meets one. Members hold it for a shorter time. */
const holdMs = 10;
const raftPace = ({ tickMs, electionTicks, heartbeatTicks }: Cluster["plan"]) => ({ tickMs, electionTicks, heartbeatTicks });

type FirstBoot = Omit<Boot, "applied" | "membership">;

function bootOf(verdict: OpenVerdict): FirstBoot {
  if (verdict.v !== "clean" && verdict.v !== "tornTail") throw new Error(`a log was opened with the verdict ${verdict.v}`);
  return verdict.boot;
}

/** As startMember does: rows that reach beyond the log, or not far enough back, are refused. */
async function openStore(
  { cluster, node, device, clock, clusterClock }: StartParts,
  storage: LogStorage,
  snapshots: SnapshotStore,
  { snap, last }: FirstBoot,
  onFatal: (error: Error) => never,
): Promise<EventStore | { readonly refused: string }> {
  const folders = {
    open: () => Promise.resolve(node.disk.state.open(device)),
    setAside: () => Promise.resolve(node.disk.state.setAside()),
  };
  const onRecovered = (why: string): void => cluster.stateRebuilt(node, why);
  const options = { ...storeOptions(cluster, node, clock), now: clusterClock.now, onFatal, onRecovered };
  const rules = node.build === presentBuild ? cluster.rules : node.build.registry;
  try {
    const store = await node.build.openEventStoreOn(folders, options, rules, storage.view, snapshots, snap);
    const { applied } = store.stateMachine;
    if (applied <= last.index) return store;
    return { refused: `its rows are of entry ${applied}, but its log ends at ${last.index}` };
  } catch (error) {
    if (error instanceof node.build.StateLost) return { refused: error.message };
    throw error;
  }
}

function storeOptions(cluster: Cluster, node: SimNode, clock: StartParts["clock"]): Omit<EventStoreOptions, "now" | "onFatal"> {
  const { plan } = cluster;
  const chance = cluster.stream(`bits/${node.name}`);
  const word = (): string =>
    chance
      .below(2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return {
    dir: `sim/${node.name}`,
    drawBits: () => word() + word() + word() + word(),
    flushMs: plan.flushMs,
    flushRows: 50,
    keepEntries: plan.keepEntries,
    snapshotEveryEntries: plan.snapshotEvery,
    maxInFlight: 1_000,
    timing: clock,
  };
}
