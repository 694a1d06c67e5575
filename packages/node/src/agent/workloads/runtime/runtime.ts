/** What the supervisor asks of a runtime. Runtimes keep their state in the task's folder, so a new agent finds it again. */
import type { Duplex, Readable, Writable } from "node:stream";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import type { Exit, PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import type { Disk, VolumeContent } from "../../storage/drivers/content.ts";
import type { MountedPaths } from "@aether/core/internal/workloads/spec/required-volumes";

/** An assignment with what the node's open migrations add to it (migration/view.ts). */
export interface NodeAssignment extends Assignment {
  /** Its guest comes from another node, and must not run before the log has committed that. */
  readonly incoming?: { readonly migration: string; readonly machine: MachineRecord };
  /** Its guest is being sent, so the next one may run on another node. */
  readonly isOutgoing?: true;
}

/** A placement on this node. It is JSON, holds no secret, and is stored before `prepare`; for a process without an artifact, before `start`. */
export interface Task extends NodeAssignment {
  readonly id: string;
  /** The task's own folder, which the supervisor makes and deletes. Its path is too long for a Unix socket. */
  readonly folder: string;
  /** The node's IP address, and the port there of each of the template's ports. */
  readonly host: string;
  readonly ports: Readonly<Record<string, number>>;
  /** Verified read-only files, by digest. They stay while the task does. */
  readonly artifacts: Readonly<Record<string, string>>;
  /** By name. */
  readonly volumes: Readonly<Record<string, AttachedDisk>>;
  /** Set for a process that does not run as the agent's user. */
  readonly account?: Account;
  /** Set for a tenant's QEMU, at its latest start: the group by which the node filters its connections. */
  readonly engineGid?: number;
  /** Set for a process of root whose children can reach its working folder as other users too: see `opensFolder` in account.ts. */
  readonly isOpen?: true;
  /** Where a process sees its working folder and its volumes, by name: see stable-paths.ts. A stored task may have none, and keeps its own. */
  readonly paths?: {
    readonly folder: string;
    readonly volumes: Readonly<Record<string, string>>;
    /** Only a stored task has it. The links in its working folder lead to the task's own paths, and not to these. */
    readonly mayMeetOlderAgent?: boolean;
  };
  /** It has no network but a loopback of its own: see beside.ts. */
  readonly isOffline?: true;
  /** How its latest start was joined to the private network. */
  readonly network?: TaskNetwork;
  /** With `network_of`: the run whose network its latest start has joined. */
  readonly networkOwner?: NetworkOwner;
  /** The resolver that it got at its latest start. Absent: it has the node's own resolvers. */
  readonly resolver?: TaskResolver;
  /** The environment variables that describe the services that it uses, as of its latest start. */
  readonly serviceVariables?: Readonly<Record<string, string>>;
  /** Their lasting addresses. The first port is the service's own. */
  readonly serviceAddresses?: Readonly<Record<string, ServiceAddress>>;
  /** For its /etc/hosts: the address of each short name. */
  readonly hosts?: Readonly<Record<string, string>>;
  /** With `[peers]`: who it is and who its peers are, as of its latest start. */
  readonly group?: { readonly self: PeerIdentity; readonly isFounder: boolean; readonly peers: readonly PeerIdentity[] };
  /** The instances of each service with `[peers]` that it uses, as of its latest start. */
  readonly servicePeers?: Readonly<Record<string, readonly PeerIdentity[]>>;
}

/** Each run of a container has a new network, so `startAt` tells its runs apart. */
export interface NetworkOwner extends Pick<Task, "id" | "folder"> {
  readonly startAt: number;
}

/** `address` is a host name or an IP address, and stays the same wherever the instance runs. */
export interface PeerIdentity {
  readonly name: string;
  readonly number: string;
  readonly address: string;
}

/** With the link "veth" or "tap" the task answers at `address`: see own-interface.ts. */
export interface TaskNetwork {
  readonly address: string;
  readonly link: "veth" | "tap" | "host";
  /** The path of the network namespace that has its veth. */
  readonly namespace?: string;
}

/** What a runtime has made for a task's link. `ofPid`: the veth goes into that process's namespace. `source`: a container's address, or "". */
export type NetworkJoin =
  | { readonly kind: "veth"; readonly ofPid?: number }
  | { readonly kind: "tap"; readonly name: string }
  | { readonly kind: "host"; readonly cgroups: readonly string[] }
  | { readonly kind: "host"; readonly source: string };

/** What it takes to load an image. An instance that the node is to run next has this before it has a task. */
export interface ImageUser extends Pick<Task, "folder" | "tenant" | "artifacts"> {
  readonly template: Pick<Task["template"], "image" | "stay">;
}

export interface ServiceAddress {
  readonly host: string;
  readonly ports: readonly { readonly name: string; readonly port: number }[];
}

export interface TaskResolver {
  /** "IP:PORT". */
  readonly address: string;
  /** The `scope` whose names apply at that address. */
  readonly scope?: string;
  /** For its resolv.conf. Empty when the port is not 53. */
  readonly nameservers: readonly string[];
  /** For each file in /etc, the file to mount over it. */
  readonly files: Readonly<Record<string, string>>;
}

export interface Account {
  /** Null: a number that the node's user database does not have. */
  readonly name: string | null;
  readonly uid: number;
  readonly gid: number;
}

export type { Disk };

export interface AttachedDisk extends Disk {
  /** True: the runtime leaves its owner alone. False: it gives it to the instance's user. Absent: it looks, and decides. */
  readonly isOwned?: boolean;
  /** The folders of the node's other volumes from which its data was copied. A process sees it there too, in place of the original. */
  readonly originals?: readonly string[];
  /** Of a machine's disk: an instance has run with it. */
  readonly isUsed?: true;
}

/** The template's texts with secrets filled in. They go into no command line, log or error, and onto no disk. */
export interface Inputs {
  /** With PORT and the AETHER_ variables. */
  readonly environment: Readonly<Record<string, string>>;
  /** `source` is where the supervisor has written it: in memory, if it holds a secret. */
  readonly files: readonly { readonly path: string; readonly source: string; readonly mode: number }[];
  readonly userData: string | undefined;
  readonly tpmKey?: string | undefined;
  /** For a template with `commandSecrets`. The values stay out of the task, because the agent writes that to its disk. */
  readonly secrets?: {
    fill(text: string): string;
    /** Masks the values that the commands name. */
    hide(text: string): string;
  };
  /** The name of this node. A spec can set the variable AETHER_NODE, but not this. */
  readonly node?: string;
  /** For a task with `network`. Its runtime calls it once in each start, as early as it can. */
  readonly joinNetwork?: (how: NetworkJoin) => Promise<void>;
}

/** Takes the path of a registry's secret. Null: there is none. It rejects when that is not known, or the value is no login. */
export type ReadLogin = (path: string) => Promise<RegistryLogin | null>;

/** The images that the cluster wants kept without a container: references, or digests of archives. */
export type KeptImages = () => readonly string[];

export type Observation =
  | { readonly state: "absent" }
  | { readonly state: "exited"; readonly exit: Exit }
  | {
      readonly state: "running";
      /** Resolves when nothing of it runs any more. */
      readonly exited: Promise<Exit>;
      readonly unenforced: PlacementReport["unenforced"];
    };

/** Each step can be repeated after a crash in its middle. A step that fails throws an Error that names cause and remedy. */
export interface Runtime {
  /** Why this node cannot run such tasks, or null. It may be slow: the supervisor remembers the answer for a while. */
  probe(): Promise<string | null>;
  /** Before the first start: loads images, clones disks. */
  prepare(task: Task, signal: AbortSignal): Promise<void>;
  /** The part of `prepare` that may run beside an earlier revision in the same folder. With `mounted` it checks the image's VOLUMEs. */
  loadImage?(user: ImageUser, signal: AbortSignal, mounted?: MountedPaths): Promise<void>;
  /** The task is about to stop for a placement on this node. Begins what shortens that one's start, and waits for nothing. */
  prepareSuccessor?(task: Task): void;
  /** Also after an exit. What it starts outlives the agent. */
  start(task: Task, inputs: Inputs): Promise<void>;
  /** `absent`: it was never started. */
  observe(task: Task): Promise<Observation>;
  /** Asks it to end, kills it after the grace, and resolves when nothing of it runs. */
  stop(task: Task, graceMs: number): Promise<void>;
  /** Lets a guest that has come from another node run. */
  resume?(task: Task): Promise<void>;
  /** Whether its guest stands still, for a migration or on a full disk. */
  isPaused?(task: Task): Promise<boolean>;
  /** Whether its guest stands still for a migration. A guest that was sent to another node does so for good. */
  isPausedForMigration?(task: Task): Promise<boolean>;
  /** Lets a guest that stands still on a full disk try again. Resolves with the disks that are still full, in words. */
  retryFullDisks?(task: Task): Promise<readonly string[]>;
  /** Gives the disks of a running machine the sizes of the task's volumes, and tells the guest. `growDevices` comes first. */
  growDisks?(task: Task, growDevices: () => Promise<unknown>): Promise<void>;
  /** Gives a running machine one of the task's attached volumes, unless it has it. */
  plug?(task: Task, volume: string): Promise<void>;
  /** Resolves when the machine has closed that volume. It rejects while the guest has not released it. */
  unplug?(task: Task, volume: string, force: boolean): Promise<void>;
  /** Signals the main process alone, if it runs. A machine has none. */
  signal?(task: Task, signal: NodeJS.Signals): void;
  /** Of a task with `init`: false once its command runs. A machine cannot tell. */
  isInInit?(task: Task): boolean;
  /** Where a running task writes, apart from its volumes. A machine has none: its disks have a size. */
  foldersOf?(task: Task): Promise<readonly string[]>;
  /** Gives a running container the task's `hosts`. False: it has not started yet. */
  setHosts?(task: Task): Promise<boolean>;
  /** The address that its engine has given a container, or "" once that has ended. */
  sourceAddressOf?(task: Task): Promise<string | undefined>;
  /** Whether it has a container, or a root disk that is no volume. */
  hasOwnFiles?(task: Task): Promise<boolean>;
  /** Before `remove`: keeps its own files for the instance's next placement, which names it in `takesFilesOf`. */
  setAside?(task: Task): Promise<void>;
  /** Deletes what `setAside` has kept outside the task's folder. */
  discardKept?(place: Pick<Task, "id" | "folder">): Promise<void>;
  /** Frees all but its log, its volumes and what is set aside. */
  remove(task: Task): Promise<void>;
  /** Runs a command inside a running task: for health checks, `exec` and `cp`. */
  exec(task: Task, inputs: Inputs, request: ExecRequest): Promise<Execution>;
  /** A new RFB connection to the display of a running machine. */
  openScreen?(task: Task): Promise<Duplex>;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export interface ExecRequest {
  /** Empty: a shell. */
  readonly command: readonly string[];
  readonly terminal?: TerminalSize & { readonly name: string };
  /**
   * By the node's numbers. Default: the instance's user. A process that has an account keeps that. Under Docker the command then lacks the
   * variables that hold secrets, because only the instance's user may read their file.
   */
  readonly user?: { readonly uid: number; readonly gid: number };
}

/** Without a terminal the streams pass any bytes unchanged. With one, all output is on `stdout`. */
export interface Execution {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Its exit code; 128 + N after signal N. */
  readonly exited: Promise<number>;
  resize(size: TerminalSize): void;
  kill(): void;
}

/** Where volumes are kept. Each step can be repeated. */
export interface DiskDriver extends VolumeContent {
  /** Why this node cannot keep such volumes, or null. */
  probe(): Promise<string | null>;
  /** Where its epoch mark goes, if not into the agent's data folder: the path of the volume's folder. */
  placeOf?(id: string): Promise<string>;
  has(id: string): Promise<boolean>;
  /** Makes the volume if it is not there. A machine prefers a device; in a folder it keeps an image file. */
  attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk>;
  /** Gives a volume that is there this size while it is in use, and keeps its room reserved. */
  maintain?(id: string, sizeBytes: number): Promise<void>;
  /** A volume that is there, beside its writer. It changes nothing. */
  attachReader(id: string): Promise<Disk>;
  delete(id: string): Promise<void>;
}
