/** One simulated node: a disk that outlives crashes, and the process that runs on it while the node is up. */
import type { Watermark, Watermarks } from "@aether/node/internal/cluster/member/watermarks";
import type { Gateway } from "@aether/node/internal/cluster/gateway/gateway";
import type { PeerStatus } from "@aether/node/internal/cluster/member/peer-status";
import type { PeerAddress } from "@aether/node/internal/cluster/member/peer-addresses";
import type { RefusalLedger } from "@aether/node/internal/cluster/gateway/refusals";
import type { Driver } from "@aether/raft/internal/driver/driver";
import type { EntryId, LogStorage, NodeId, OpenVerdict } from "@aether/raft/internal/types";
import { decodeHard, hardKey } from "@aether/store/internal/log/keys";
import type { EventStore } from "@aether/store/internal/types";
import { type Build, presentBuild } from "../builds/build.ts";
import { Device, type DeviceFaults } from "../disk/device.ts";
import { Disk } from "../disk/disk.ts";
import type { Endpoint } from "../net/endpoint.ts";
import { type ClockFaults, makeProcessClock } from "../world/process-clock.ts";
import { Process } from "../world/world.ts";
import type { ServedBackups } from "./backup-port.ts";
import type { Cluster } from "./cluster.ts";
import { clusterId } from "../world/names.ts";
import { makeMemberClock, type MemberClock } from "./member-clock.ts";
import { startOn } from "./start.ts";

/**
 * The stores of an opened disk. They exist before the member takes part, from the rejoin check on: in that check a starting member asks the
 * others whether its disk holds all that it once acknowledged.
 */
export interface Opened {
  readonly member: NodeId;
  readonly store: EventStore;
  readonly storage: LogStorage;
  /** The end of the log and the term, as they were found at the start. */
  readonly last: EntryId;
  readonly term: number;
}

/** What runs once the member takes part. */
export interface Running extends Opened {
  readonly driver: Driver;
  readonly gateway: Gateway;
  readonly endpoint: Endpoint;
}

/** A copy of a disk, with the end of its log and its term at that time. */
export interface Image {
  readonly disk: Disk;
  readonly member: NodeId;
  readonly last: EntryId;
  readonly term: number;
  /** Rows or a snapshot had rotted by then. */
  readonly stateRotten: boolean;
  /** It knows no other voter, so the rejoin check asks nobody and cannot detect that the image is old. */
  readonly votesAlone: boolean;
}

export class SimNode {
  readonly name: string;
  /** Its number; null while its disk is empty and it has not been given one. */
  member: NodeId | null = null;
  /** The code that its processes run; changed only while there is none. */
  build: Build;
  disk = new Disk();
  process: Process | null = null;
  /** False while a fence keeps it from restarting. */
  isOn = true;
  opened: Opened | null = null;
  running: Running | null = null;
  backups: ServedBackups | null = null;
  /** The simulated stranger whose requests its process refuses, and their count. Each process gets another identity. */
  refused: { readonly identity: string; readonly ledger: RefusalLedger } | null = null;
  /** The highest index and term that each member is known to have had on its disk. The rejoin check compares with them. */
  watermarks: Watermarks | null = null;
  /** That of its newest process. */
  memberClock: MemberClock | null = null;
  /** What the others said in the newest round of its process. */
  heard: readonly PeerStatus[] = [];
  /** The peers that it was given when its disk was formatted. */
  peerAddresses: readonly PeerAddress[] = [];
  /** A copy of its disk from an earlier crash, which `rollBack` puts back. */
  image: Image | null = null;
  /** Its disk is an older image of itself, which nobody has found out yet. */
  stale = false;
  /** `joinCluster` is asking for a member number on its behalf. */
  asks = false;
  /** It was told to leave; it stays if the rules refuse. */
  leaving = false;
  /** It has left the cluster and does not come back. */
  gone = false;
  /** The member number whose log was corrupted ("rotted") on this disk. The damage may be detected at any time. */
  rotten: NodeId | null = null;
  /** Its rows, or a snapshot of theirs, have rotted somewhere. */
  stateRotten = false;
  /** Until then its disk has no room. */
  fullUntil = 0;
  /** Until then every write that begins hangs. */
  hangsUntil = 0;
  /** How it lost its last number. It tells the cluster so when it rejoins. */
  verdict = "wiped";
  readonly #cluster: Cluster;
  readonly #clock: ClockFaults;
  /** How many times slower than the plan's its disk is. */
  readonly #diskTimes: number;
  #device: Device | null = null;
  #startedAt = 0;

  constructor(cluster: Cluster, name: string, clock: ClockFaults) {
    this.#cluster = cluster;
    this.name = name;
    this.build = cluster.newcomersBuild;
    this.#clock = clock;
    const speed = cluster.stream("slow nodes");
    const slow = speed.next();
    const { slowNodes, slowTimes } = cluster.plan;
    this.#diskTimes = slow < slowNodes ? slowTimes : 1;
  }

  /** Its disk is slower than the others'. */
  get isSlow(): boolean {
    return this.#diskTimes > 1;
  }

  /** Its uptime, as far as that counts towards raising the feature level. */
  get uptimeMs(): number {
    const { world, settlingSince } = this.#cluster;
    return Math.max(0, world.now - Math.max(this.#startedAt, settlingSince));
  }

  /** Its process waits for its disk. */
  get diskIsBusy(): boolean {
    return this.#device?.busy === true;
  }

  /** Formats an empty disk; with voters, as one of the first members. False when the node was given another number meanwhile. */
  async format(member: NodeId, firstVoters: readonly NodeId[] | null, peerAddresses: readonly PeerAddress[]): Promise<boolean> {
    const disk = this.disk.retired();
    const formatting = new Process(`${this.name}+`);
    const device = new Device(this.#cluster.world, formatting, () => this.#cluster.calmDevice, this.#cluster.stream("format"));
    await this.build.writeFirstLog(disk.log.ports(device), { clusterId, nodeId: member }, firstVoters);
    if (this.member !== null) return false;
    this.member = member;
    this.disk = disk;
    this.peerAddresses = peerAddresses;
    return true;
  }

  /** Starts a process on the disk. */
  start(): void {
    this.isOn = true;
    const { world } = this.#cluster;
    const process = new Process(this.name);
    this.process = process;
    this.#startedAt = world.now;
    process.onDeath(() => this.#died());
    const device = new Device(world, process, () => this.deviceFaults(), this.#cluster.stream(`disk/${this.name}`));
    this.#device = device;
    const open = (): void => {
      const clock = makeProcessClock(world, process, this.#clock);
      const memberClock = makeMemberClock(this.#cluster.plan, clock);
      this.memberClock = memberClock;
      startOn({ cluster: this.#cluster, node: this, process, device, clock, clusterClock: memberClock.cluster }).catch(
        (error: unknown) => this.#cluster.ended(this, process, error as Error),
      );
    };
    world.after(0, process, "start", open);
  }

  /** Kills its process at once, if it has one. `why` goes into the timeline. */
  crash(why: string): void {
    if (this.process === null) return;
    this.#cluster.world.record(this.name, why);
    this.process.die();
  }

  /** Plans a crash at the beginning or end of one of its next writes. */
  crashAtWrite(writes: number): void {
    this.#device?.arm(writes, () => this.crash("is killed at a write"));
  }

  /** Plans a crash at the beginning or end of one of its next snapshot writes. */
  crashAtSnapshot(writes: number, onCrash: () => void): void {
    const die = (): void => {
      onCrash();
      this.crash("is killed at a write of a snapshot");
    };
    this.#device?.arm(writes, die, "snapshot");
  }

  /** Cancels the planned crashes. */
  spare(): void {
    this.#device?.disarm();
  }

  /** Loses the whole disk, and with it the member number's votes and acknowledgements. */
  wipe(why: string): void {
    this.retire(why, "wiped");
    this.disk = new Disk();
  }

  /** Gives up the member number and its data. Only the watermarks stay on the disk. */
  retire(why: string, verdict = "lost"): void {
    this.#cluster.world.record(this.name, `${why}: member ${this.member} is lost`);
    this.process?.die();
    this.disk = this.disk.retired();
    this.member = null;
    this.image = null;
    this.stale = false;
    this.stateRotten = false;
    this.verdict = verdict;
    if (this.#cluster.newcomersBuild === presentBuild) this.build = presentBuild;
  }

  /** Dies, and an image of what its disk then holds is kept. */
  crashAndImage(why: string): void {
    const { member } = this;
    this.crash(why);
    const record = this.hardRecord();
    if (member === null || record === undefined) return;
    const { stateRotten } = this;
    const votesAlone = (this.disk.state.voters() ?? this.peerAddresses.map((peer) => peer.member)).every((id) => id === member);
    this.image = { disk: this.disk.clone(), member, last: record.last, term: record.hard.term, stateRotten, votesAlone };
  }

  /** The hard state on its disk, with the end of the log that it belongs to. */
  hardRecord(): ReturnType<typeof decodeHard> {
    const record = this.disk.log.database.get(hardKey);
    return record === undefined ? undefined : decodeHard(record);
  }

  /** Dies, and comes back with the older image of its whole disk. */
  rollBack(): void {
    const { image } = this;
    if (image === null || image.member !== this.member) throw new Error(`${this.name} has no older image of its disk`);
    this.crash(`is killed; its disk is put back to where it ended at ${image.last.index} in term ${image.term}`);
    this.disk = image.disk.clone();
    this.image = null;
    this.stale = true;
    this.stateRotten = image.stateRotten;
  }

  /** What its disk says of another member, whatever its process may have learned since. */
  watermarkOf(member: NodeId): Watermark | undefined {
    const { text } = this.disk.watermarks;
    const file = text === null ? null : (JSON.parse(text) as { readonly floors: Readonly<Record<string, Watermark>> });
    return file?.floors[String(member)];
  }

  /** It was shut down through the cluster. */
  leave(): void {
    if (this.gone) return;
    this.crash("has left the cluster");
    this.member = null;
    this.gone = true;
  }

  /** Its disk was corrupted or rolled back, so the member number may be lost, even if that has not been detected yet. */
  get mayBeLost(): boolean {
    return this.rotten === this.member || this.stale || this.stateRotten;
  }

  /** Changes the wall clock, as a time service would. */
  stepClock(ms: number): void {
    this.#clock.wallOffsetMs += ms;
  }

  /** Runs at every death of its process: applies the crash to the disk, and drops all that the process held in memory. */
  #died(): void {
    const chance = this.#cluster.stream("crash effects");
    this.#cluster.addCrash(this.disk.crash(chance, this.#cluster.stream("crash effects on backups")));
    if (this.#device !== null) this.#cluster.addDisk(this.#device.counts);
    this.process = null;
    this.opened = null;
    this.running = null;
    this.backups = null;
    this.refused = null;
    this.watermarks = null;
    this.#device = null;
  }

  /** How its disk behaves now. */
  deviceFaults(): DeviceFaults {
    const { deviceFaults, calmDevice } = this.#cluster;
    return deviceFaults === calmDevice
      ? deviceFaults
      : {
          ...deviceFaults,
          ...(this.#cluster.world.now < this.hangsUntil ? { stallChance: 1, stallMs: 8_000 } : {}),
          times: this.#diskTimes,
          stallsUntil: this.#cluster.faultsEndAt,
          full: this.#cluster.world.now < this.fullUntil,
        };
  }

  /** Called when the log is found damaged at the start. The node gives up its member number, and later rejoins under a new one. */
  lost(verdict: OpenVerdict): void {
    this.#cluster.foundLost(this, verdict);
    this.retire(`finds its log ${verdict.v}${verdict.v === "lost" ? ` (${verdict.why})` : ""}`);
  }
}
