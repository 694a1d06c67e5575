/** What a node says of a placement. */
import * as Schema from "effect/Schema";
import { between, Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { rolesMax } from "../spec/bounds.ts";
import { Name } from "../spec/spec.ts";
import { lastLinesLimits } from "./last-lines.ts";
import { pluggedDisksMax, recordLimits } from "./machine-record.ts";
import { phases } from "./transitions.ts";
import { FoundAddress } from "../network/nic.ts";

/** With neither code nor signal nobody saw how it ended, as after a power cut. */
export const Exit = Schema.Struct({ code: Schema.NullOr(between(0, 255)), signal: Schema.NullOr(text(16)), oom: Schema.Boolean });
export type Exit = typeof Exit.Type;

export const Health = Schema.Literals(["unchecked", "unknown", "healthy", "unhealthy"]);

const MachineWord = matching(/^[\w.+-]{1,64}$/, "a name of QEMU");

/** A `NetworkLink`. */
const Link = Schema.Literals(["veth", "tap", "host"]);

const Ports = listOf(Schema.Struct({ name: Name, port: between(1, 65_535) }), 32);

/** `MachineRecord` explains the fields. */
export const Machine = Schema.Struct({
  type: MachineWord,
  accelerator: MachineWord,
  cpuModel: MachineWord,
  cpuFlags: listOf(MachineWord, recordLimits.cpuFlags),
  addressBits: Schema.optionalKey(between(32, 64)),
  disks: listOf(Schema.Struct({ id: text(recordLimits.wordChars), bytes: Index }), recordLimits.disks),
  services: Schema.optionalKey(
    listOf(Schema.Struct({ name: text(recordLimits.wordChars), host: text(15) }), recordLimits.services),
  ),
  blockers: listOf(text(recordLimits.blockerChars), recordLimits.blockers),
  link: Schema.optionalKey(Link),
});

/** `index` is that of the order which it answers. `unplugged`: the node has closed the disk. `waiting`: see `why`; it may be open. */
const DiskReport = Schema.Struct({
  volume: Name,
  index: Index,
  state: Schema.Literals(["plugged", "unplugged", "waiting"]),
  why: Schema.optionalKey(text(200)),
});
export type DiskReport = typeof DiskReport.Type;

/** Where a process sees a volume, and its working folder. */
export const VolumePaths = Schema.Struct({ volume: text(200), path: text(4_096), folder: text(4_096) });
export type VolumePaths = typeof VolumePaths.Type;

/** `isEmpty`: the volume holds only what its image has put there. */
export const VolumeContent = Schema.Struct({ volume: text(200), isEmpty: Schema.Boolean });
export type VolumeContent = typeof VolumeContent.Type;

/** Oldest first. The node has masked the instance's secrets in them. */
export const LastLines = listOf(text(lastLinesLimits.lineChars), lastLinesLimits.lines);

/** A hook of `[peers]`. `slot`: the instance that joins or leaves. */
export const peerHookFields = { kind: Schema.Literals(["join", "leave"]), slot: Index, orderedAt: Timestamp };

/** How often the node has killed a guest that had not shut down, and why it did so last. */
export const PowerCuts = Schema.Struct({ count: Index, why: text(200) });
export type PowerCuts = typeof PowerCuts.Type;

export const PlacementReport = Schema.Struct({
  phase: Schema.Literals(phases),
  /** `unchecked`: the template has no health check. `unknown`: no verdict since the last start. */
  health: Health,
  /** The `run` of the assignment that it has carried out. */
  run: Index,
  /** Restarts by the restart policy. */
  restarts: Index,
  /** Those since its last steady run, or its last restart for another cause. Absent before the first. Level 9, so rules ask `countCrashes`. */
  restartsInRow: Schema.optionalKey(Index),
  /** The latest. */
  exit: Schema.NullOr(Exit),
  /** Why it is in this phase, for people. It never holds a secret. */
  message: text(500),
  /** The id of the service that `message` says the start waits for. Level 9, so rules ask `awaitedServiceOf`. */
  awaitedService: Schema.optionalKey(text(200)),
  /** What `message` tells, if rules depend on it. Level 9, so they ask `causeOf`. */
  cause: Schema.optionalKey(Schema.Literals(["unhealthy", "timeout", "disk", "no-room", "cloud-disk"])),
  /** IP address at which its ports answer; empty until it is known. */
  host: matching(/^[0-9A-Fa-f.:]{0,45}$/, "an IP address"),
  ports: Ports,
  /** How it is joined to its node's router. With an interface, `host` is its private address and `ports` are its own. */
  link: Schema.optionalKey(Link),
  /** Of an instance with an interface: the ports at which its node publishes it. */
  published: Schema.optionalKey(Ports),
  /** The roles whose checks it passes. Absent if its template has none. */
  roles: Schema.optionalKey(listOf(Name, rolesMax)),
  /** Limits that this node cannot enforce. */
  unenforced: listOf(Schema.Literals(["cpu", "memory", "disk"]), 3),
  /** Of a bridged machine: the address that its guest has, unless the cluster gave it that. */
  found: Schema.optionalKey(FoundAddress),
  /** Stored reports may have it. Nothing reads it. */
  preloaded: Schema.optionalKey(Schema.Struct({ revision: Index, fault: Schema.NullOr(text(500)) })),
  /** With `[peers]`: what its volumes held before its first start. `none`: it has no volume that could tell. */
  peerData: Schema.optionalKey(Schema.Literals(["data", "empty", "none"])),
  /** How its latest attempt at a hook of `[peers]` has ended. After a fault the node tries again. */
  peerHook: Schema.optionalKey(Schema.Struct({ ...peerHookFields, fault: Schema.NullOr(text(500)) })),
  /** Of a running QEMU machine. */
  machine: Schema.optionalKey(Machine),
  /** What its node keeps for the instance when the placement ends: see own-files.ts. Level 9. */
  ownFiles: Schema.optionalKey(Schema.Literals(["container", "root-disk"])),
  /** Of a machine. */
  powerCuts: Schema.optionalKey(PowerCuts),
  /** Its guest stands still because a disk's storage is full, and `message` names the disk. */
  isPaused: Schema.optionalKey(Schema.Boolean),
  /** Of attached volumes. After a recovery a machine may have some that no order names. */
  disks: Schema.optionalKey(listOf(DiskReport, 2 * pluggedDisksMax)),
});
export type PlacementReport = typeof PlacementReport.Type;
