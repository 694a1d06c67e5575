/** What the supervisor keeps, and what it needs of its machine. The process and the simulator differ only in these. */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport, VolumeContent, VolumePaths } from "@aether/core/internal/workloads/placement/report";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { CheckKind } from "@aether/core/internal/workloads/spec/checks";
import type { LoadOrder } from "@aether/core/internal/workloads/successor/view-key";
import type { AgentPorts } from "../../ports.ts";
import type { FindAwaitedDisk } from "../../storage/cloud-disks/wait.ts";
import type { Inputs, NetworkJoin, NodeAssignment, Runtime, Task } from "../runtime/runtime.ts";

/**
 * Why the supervisor ends a run. `interrupted`: the node cannot keep it, through no fault of the workload. `no-room`: its volume fills the
 * disk, so it waits for room.
 */
export interface StopCause {
  readonly why: "ordered" | "rerun" | "interrupted" | "unhealthy" | "evicted" | "no-room";
  readonly message: string;
  /** What the report says beside the message. */
  readonly tag?: PlacementReport["cause"];
}

export interface TaskRecord {
  readonly id: string;
  /** Null while it holds nothing of the node but its log. */
  readonly task: Task | null;
  /** `launching` is stored before each start. `idle`: it is prepared, and its last exit has been evaluated. */
  readonly stage: "new" | "idle" | "launching" | "launched";
  readonly report: PlacementReport;
  readonly cause: StopCause | null;
  readonly restartsInRow: number;
  /** The boot whose clock the times below belong to. `startAt`: the next or the latest start. `readyAt`: since when that run has been ready. */
  readonly boot: string;
  readonly startAt: number;
  readonly readyAt: number | null;
  /** When the run of a job with a timeout fails, on the same clock. Restarts do not move it. */
  readonly endsAt?: number | null;
  /** Where its process saw its volumes. It is set when `task` becomes null. */
  readonly paths?: readonly VolumePaths[];
  /** Its own files are set aside for the instance's next placement. It is set when `task` becomes null. */
  readonly hasKeptFiles?: boolean;
  /** It was refused before it had taken the files of its predecessors. */
  readonly hasLeftFiles?: true;
  /** It has ended because it filled the node's disk. */
  readonly wasEvicted?: true;
  /** It does not start again until the disk has room for its volumes. */
  readonly awaitsRoom?: boolean;
  /** The `secretsChanged.at` that it has carried out. */
  readonly secretsAt?: number;
  /** Its files may have been rewritten, and it may not have had the signal. */
  readonly owesSignal?: boolean;
  /** Of a machine: the sum of its volumes' sizes, once QEMU is known to have them. */
  readonly disksGrownTo?: number;
  /** What is known of its watched volumes. */
  readonly volumeContents?: readonly VolumeContent[];
  /** How its log ended at its latest failure. */
  readonly lastLines?: readonly string[];
}

/** A task's newest secrets cannot be had. `hasCopy`: a start need not wait; it takes the values that it had last, or fails for one that is gone. */
export interface SecretOutage {
  readonly why: string;
  readonly hasCopy: boolean;
}

/** What an earlier process has left. `leaseUntil` is 0 after a boot. It keeps singletons running, and starts none. */
export interface StoredWork {
  readonly records: readonly TaskRecord[];
  readonly leaseUntil: number;
}

/** `isOptional`: the task can also run without an address. */
export interface AddressWait {
  readonly message: string;
  readonly isOptional: boolean;
}

/** What a live migration does for a guest on a tap. */
export interface Handover {
  /** On the source: the nodes that talk to the guest, and answer. */
  listPeers(): Promise<readonly string[]>;
  /** On the target: resolves when each of them answers here too, and knows of the migration. Rejects with one that does not. */
  awaitPeers(names: readonly string[], signal: AbortSignal): Promise<void>;
  /** The guest's tracked connections, as lines of conntrack(8). */
  readConnections(): Promise<readonly string[]>;
  loadConnections(lines: readonly string[]): Promise<void>;
}

/** Joins tasks to the private network. */
export interface TaskLinks {
  /** Undefined: the task has its address, or needs none. */
  findWait(task: Task): Promise<AddressWait | undefined>;
  /** Its template with only the ports that it has on the node. `link`: by default the one that a start would choose now. */
  nodeTemplateOf(assignment: NodeAssignment, link?: NonNullable<Task["network"]>["link"]): Task["template"];
  /** Before each start: the task with the `network` of its next run. */
  renew(task: Task): Promise<Task>;
  join(task: Task, how: NetworkJoin): Promise<void>;
  /** Joins a running task that is not joined yet. Resolves with the same object unless its `network` has changed. */
  review(task: Task): Promise<Task | "needs-restart">;
  /** After each run. Its cgroup is about to go, and its engine may give its address to another container. */
  forgetIdentity(task: Task): Promise<void>;
  release(task: Task): Promise<void>;
  /** Undefined unless its link is "tap". */
  handoverOf(task: Task): Handover | undefined;
}

/** A command of the spec that runs inside the instance. `name` is for the log, such as "leave for db.2". */
export interface HookCommand {
  readonly name: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
}

export interface WorkPorts extends Pick<AgentPorts, "boot" | "clock" | "log"> {
  /** The data folder was made on another machine, which may still run. */
  readonly isOtherMachine?: boolean;
  /** For so long a new task that merely starts is not reported. Most run by then, and cost the log one entry instead of three. */
  readonly quietStartMs?: number;
  /** Calls for one task never overlap. */
  readonly store: {
    /** Resolves when it is durable. */
    save(record: TaskRecord): Promise<void>;
    delete(id: string): Promise<void>;
    /** The lease must survive a restart of the agent, but need not survive a reboot. */
    saveLease(until: number): void;
  };
  /** What tasks get of the node. */
  readonly resources: {
    /** Folder, artifacts, volumes, address and ports. */
    acquire(id: string, assignment: Assignment, signal: AbortSignal): Promise<Task>;
    /** Loads what an instance needs that this node is to run next. `id` is the instance's name. */
    loadAhead?(id: string, order: LoadOrder, signal: AbortSignal): Promise<void>;
    /** Where a process sees the volumes that it writes to. */
    pathsOf?(task: Task): readonly VolumePaths[];
    /** The task's volumes whose orders have `isWatched`. A check never rejects. */
    listWatchedVolumes?(task: Task): readonly { readonly volume: string; readonly holdsOnlyImageFiles: () => Promise<boolean> }[];
    /** A service that the task uses, while its start should wait for a healthy instance of that. */
    awaitedService?(task: Task): string | undefined;
    /** What the volumes of a task with `[peers]` hold. */
    inspectPeerData?(task: Task): Promise<NonNullable<PlacementReport["peerData"]>>;
    /** The task with its present lists of peers, and with `${instance:…}` standing for the instance in this slot. */
    withPeers?(task: Task, slot: string): Task;
    /** Resolves when other services have let go of the task, or `isOver`. */
    drain?(task: Task, isOver: () => boolean): Promise<void>;
    /** Before each start: the address may have changed, a port may be taken, and a boot unmounts volumes. */
    renew(task: Task): Promise<Task>;
    /** Makes a running task the writer of its volumes, after a migration or before a disk is plugged in. */
    claimVolumes?(task: Task): Promise<Task["volumes"]>;
    /** Why the node cannot take it now, such as a disk that its volume has filled. */
    findRefusal?(assignment: Assignment): Promise<string | null>;
    /** Deletes the volumes that were made for a placement which has never run. */
    discardNewVolumes?(assignment: Assignment): Promise<void>;
    /** Reads secrets, and writes the template's files. */
    inputsOf(task: Task): Promise<Inputs>;
    /** The end of the task's log, with its secrets masked. Rejects if they cannot be read. */
    lastLinesOf?(task: Task): Promise<readonly string[]>;
    /** Frees all but record, log and volumes. The ports of `task` are held back for a while. */
    release(id: string, task?: Task): Promise<void>;
    /** Deletes the own files that the task's runtime has set aside, if there are any. */
    discardKept?(id: string): Promise<void>;
    deleteVolume(id: string, order: VolumeOrder): Promise<void>;
  };
  readonly secrets?: {
    /** Gets the values that members give, for the calls that follow. A secret that does not exist fails those. */
    fetchSecrets(task: Task): Promise<SecretOutage | null>;
    /** Returns a function that rewrites a running task's files with the new secrets, or null if they are up to date. */
    rewriteOf(task: Task): Promise<(() => Promise<void>) | null>;
  };
  /** Knows, without the record, which runs were ended for lack of a lease. A start resets that. */
  readonly deadman?: {
    markEnded(task: Task): void;
    hasEnded(task: Task): boolean;
  };
  /** Undefined for a task that the private network does not concern. */
  readonly linksOf?: (task: Pick<Task, "network" | "nic" | "host" | "template">) => Promise<TaskLinks> | undefined;
  readonly findAwaitedDisk?: FindAwaitedDisk;
  readonly runtimeOf: (task: Task) => Promise<Runtime>;
  /** One check: it rejects with the reason. `signal` ends it. */
  readonly checkHealth: (task: Task, signal: AbortSignal, kind?: CheckKind) => Promise<void>;
  /** Resolves with how the hook has failed, such as "exited with code 1", or with null. `signal` ends it. Never rejects. */
  readonly runHook?: (task: Task, hook: HookCommand, signal: AbortSignal) => Promise<string | null>;
  /** Copies the logs of the task's databases, within seconds. Undefined if it has none. Never rejects. */
  readonly flushLogs?: (task: Task) => Promise<void> | undefined;
  /** Removes what the copy of a log has added, if the task's database has failed to start by that. The same holds as for `flushLogs`. */
  readonly unblockDatabases?: (task: Task) => Promise<void> | undefined;
  /** `observe` would give something new. */
  readonly onChange: () => void;
}
