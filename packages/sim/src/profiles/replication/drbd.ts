/**
 * A model of DRBD with protocol C and `fencing resource-and-stonith`. A disk is the list of its writes. Of two disks, one is behind if its
 * list begins the other's; otherwise they are a split brain.
 */
import type { DrbdOrder } from "@aether/core/internal/storage/drbd/order";
import type { Action, DeviceState } from "@aether/node/internal/agent/storage/drbd/device";

export interface Disk {
  /** 0 stands for a new generation, which DRBD begins when a node goes on alone. It has an identity like a write. */
  writes: readonly { readonly number: number }[];
  isWhole: boolean;
  /** It differs from its source where DRBD does not know. */
  isRotten: boolean;
  wasVerified: boolean;
}

export interface Link {
  readonly ends: readonly [Resource, Resource];
  work: { readonly is: "syncing" | "verifying"; readonly target: Resource; leftMs: number; isPaused: boolean } | null;
  differs: boolean;
}

export interface DrbdHost {
  readonly address: string;
  /** For how long a copy or a verification runs. */
  drawWorkMs(): number;
  /** `splitBrain`: the slot with which DRBD has found one. */
  onEvent(resource: Resource, splitBrain?: number): void;
}

export const isBehind = (one: Disk, other: Disk): boolean => one.writes.at(-1) === other.writes[one.writes.length - 1];

/** One volume on one host. All but `disk` is lost with the power. */
export class Resource {
  readonly host: DrbdHost;
  readonly id: string;
  disk: Disk | null = null;
  isConfigured = false;
  isAttached = false;
  isPrimary = false;
  isFrozen = false;
  /** The addresses that it dials, by slot. */
  readonly peers = new Map<number, string>();
  readonly links = new Set<Link>();
  readonly writes = { count: 0, ms: 0 };
  #connectionChanges = 0;

  constructor(host: DrbdHost, id: string) {
    this.host = host;
    this.id = id;
  }

  get isUsable(): boolean {
    return this.isAttached && this.disk?.isWhole === true;
  }

  otherEnd = ({ ends }: Link): Resource => (ends[0] === this ? ends[1] : ends[0]);
  slotOf = ({ host }: Resource): number | undefined => [...this.peers].find(([, address]) => address === host.address)?.[0];
  linkAt = (slot: number): Link | undefined => [...this.links].find((link) => this.slotOf(this.otherEnd(link)) === slot);

  read(order: DrbdOrder | undefined): DeviceState | null {
    if (!this.isConfigured) return null;
    const connections = [...this.peers].map(([slot, address]) => {
      const link = this.linkAt(slot);
      const peer = link && this.otherEnd(link);
      const work = link?.work;
      return {
        slot: order?.copies.some((copy) => copy.slot === slot && copy.address !== address) === true ? -1 : slot,
        isConnected: link !== undefined,
        isPeerPrimary: peer?.isPrimary ?? false,
        isPeerUpToDate: peer?.isUsable ?? false,
        activity: activityOf(work),
        outOfSyncBytes: link?.differs === true || work?.is === "syncing" ? 4_096 : 0,
      };
    });
    const { isPrimary, isFrozen } = this;
    const attachedDisk = this.isUsable ? "usable" : "inconsistent";
    const disk = this.isAttached ? attachedDisk : "missing";
    return {
      isPrimary,
      isFrozen,
      disk,
      type: "folder",
      connections,
      idleSlots: [],
      connectionChanges: this.#connectionChanges,
      writes: { ...this.writes },
    };
  }

  perform(action: Action, order: DrbdOrder | undefined): void {
    switch (action.do) {
      case "prepare":
      case "delete":
        this.takeDown();
        this.disk = action.do === "delete" ? null : { writes: [], isWhole: false, isRotten: false, wasVerified: false };
        return;
      case "attach":
        if (this.disk === null) throw new Error("there is no such logical volume");
        return void (this.isConfigured = this.isAttached = true);
      case "connect":
        return void this.peers.set(action.slot, action.settings.peers[0]?.address ?? "");
      case "disconnect":
        for (const [slot, address] of this.peers)
          if (slot === action.slot || (action.slot < 0 && !order?.copies.some((copy) => copy.address === address)))
            this.#hangUp(slot);
        return;
      case "promote":
        return this.promote(action.isAlone);
      case "demote":
        return void (this.isPrimary = false);
      case "resume":
        this.isFrozen = false;
        return this.append(0);
      case "fail":
        for (const slot of this.peers.keys()) this.#hangUp(slot);
        return void (this.isAttached = this.isFrozen = false);
      case "configure":
      case "forget":
        return;
      default:
        return this.#control(action.do, action.slot);
    }
  }

  promote(isForced: boolean): void {
    if ([...this.links].some((link) => this.otherEnd(link).isPrimary))
      throw new Error("Multiple primaries not allowed by config");
    if (!isForced && this.links.size < this.peers.size) throw new Error("Refusing to be Primary while peer is not outdated");
    if (this.disk === null || !this.isAttached) throw new Error("Need access to UpToDate data");
    this.isPrimary = this.disk.isWhole = true;
    if (isForced) this.append(0);
  }

  /** Peers that are being filled get it with the rest. */
  append(number: number): void {
    const write = { number };
    const peers = [...this.links].map((link) => this.otherEnd(link));
    for (const { disk, isUsable } of [this, ...peers]) if (disk !== null && isUsable) disk.writes = [...disk.writes, write];
  }

  connect(other: Resource): void {
    const ends = [this, other] as const;
    const own = this.disk;
    const theirs = other.disk;
    if (own === null || theirs === null) return;
    const isSplit = own.isWhole && theirs.isWhole && !isBehind(own, theirs) && !isBehind(theirs, own);
    const link: Link = { ends, work: null, differs: false };
    if (isSplit || (this.isPrimary && other.isPrimary) || targetOf(link)?.isPrimary === true) {
      for (const end of ends) {
        const slot = end.slotOf(end.otherEnd(link)) ?? -1;
        end.peers.delete(slot);
        end.host.onEvent(end, isSplit ? slot : undefined);
      }
      return;
    }
    for (const end of ends) {
      end.links.add(link);
      end.#connectionChanges++;
      if (end.links.size === end.peers.size) end.isFrozen = false;
      end.host.onEvent(end);
    }
    advance(link, 0);
  }

  drop(link: Link): void {
    for (const end of link.ends) {
      end.links.delete(link);
      end.#connectionChanges++;
      end.isFrozen ||= end.isPrimary && end.otherEnd(link).isUsable;
      end.host.onEvent(end);
    }
  }

  takeDown(): void {
    for (const slot of this.peers.keys()) this.#hangUp(slot);
    this.isConfigured = this.isAttached = this.isPrimary = this.isFrozen = false;
  }

  #hangUp(slot: number): void {
    const link = this.linkAt(slot);
    if (link !== undefined) this.drop(link);
    this.peers.delete(slot);
  }

  #control(command: "verify" | "pause-sync" | "resume-sync", slot: number): void {
    const link = this.linkAt(slot);
    if (link === undefined) throw new Error("Need a connection");
    if (command === "verify")
      link.work ??= { is: "verifying", target: this.otherEnd(link), leftMs: this.host.drawWorkMs() / 4, isPaused: false };
    else if (link.work?.is === "syncing") link.work.isPaused = command === "pause-sync";
  }
}

/** The end that the other must fill. */
function targetOf({ ends }: Link): Resource | undefined {
  return ends.find((end, at) => {
    const own = end.disk;
    const other = ends[1 - at]?.disk;
    return own !== null && other?.isWhole === true && (!own.isWhole || own.writes.length < other.writes.length);
  });
}

/** Lets so much time pass on the link. */
export function advance(link: Link, ms: number): void {
  const before = link.work;
  const target = link.work?.target ?? targetOf(link);
  const disk = target?.disk;
  const source = target?.otherEnd(link).disk;
  if (target === undefined || disk == null || source == null) return;
  if (link.work === null) {
    link.work = {
      is: "syncing",
      target,
      leftMs: target.host.drawWorkMs() / (disk.writes.length === 0 ? 1 : 10),
      isPaused: false,
    };
    disk.isWhole = false;
  } else if (!link.work.isPaused && (link.work.leftMs -= ms) <= 0) {
    if (link.work.is === "verifying") {
      link.differs = disk.isRotten;
      disk.wasVerified = true;
    } else if (source.isWhole && !disk.isWhole) {
      disk.writes = source.writes;
      disk.isWhole = true;
    }
    link.work = null;
  }
  if (link.work !== before)
    for (const end of link.ends) for (const { ends } of end.links) for (const each of ends) each.host.onEvent(each);
}

function activityOf(work: Link["work"] | undefined): DeviceState["connections"][number]["activity"] {
  if (work === null || work === undefined) return "none";
  return work.isPaused ? "paused" : work.is;
}
