/** What migrations need of their node. They do no I/O of their own, so the simulator runs them too. */
import type { MigrationProgress, MigrationReceipt, MigrationView } from "@aether/core/internal/migration/vm/protocol";
import type { MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import type { WebSocket } from "ws";
import type { AgentPorts } from "../../ports.ts";
import type { Task } from "../runtime/runtime.ts";
import type { TaskRecord } from "../tasks/ports.ts";
import type { Endpoint, Purpose } from "./transport.ts";

export interface MigrationLink {
  /** The agent's own, PEM. */
  certificate(): string;
  /** Opens a websocket, still paused, at the member of the agent's session. */
  dialMember(path: string): Promise<WebSocket>;
}

export interface MigrationPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly driver: MigrationDriver;
  readonly tasks: () => readonly Task[];
  readonly recordOf: (placement: string) => TaskRecord | undefined;
  /** The placements that an earlier agent has launched. */
  readonly inherited: ReadonlySet<string>;
  /** Stops a placement for good, whatever the view wants. */
  readonly abandon: (placement: string) => void;
  /** There is a new receipt. */
  readonly onChange: () => void;
}

/** The node's hypervisor, its volumes, and the connections to the other node. */
export interface MigrationDriver {
  /** Whether its QEMU lives, whatever its guest does. */
  runs(task: Task): boolean;
  readHardware(task: Task): Promise<MachineRecord>;
  /** Why it cannot migrate, beside QEMU's own reasons. */
  findBlockers(task: Task): Promise<readonly string[]>;
  /** The migration that has touched the running QEMU, from before its first command until it is undone; else "". */
  readNote(task: Task): string;
  writeNote(task: Task, migration: string): void;
  /** Rejects at a fault or an abort, also after all was sent. Call `cancelSending` then. */
  send(task: Task, departure: Departure): Promise<never>;
  /** QEMU continues the guest by itself, unless all was sent. Resolves with whether it was. */
  cancelSending(task: Task): Promise<boolean>;
  continueGuest(task: Task): Promise<void>;
  /** Rejects at a fault or an abort. It never continues the guest. */
  receive(task: Task, reception: Reception): Promise<never>;
  deleteVolume(id: string, storage: Storage): Promise<void>;
  /** No writer starts on it again, and the row of a volume's migration with that id can have it deleted. */
  closeVolume(id: string, storage: Storage, migration: string): Promise<void>;
  /** Only if that migration has made it. */
  deleteIncomingVolume(id: string, storage: Storage, migration: string): Promise<void>;
}

interface Transfer {
  readonly migration: string;
  readonly view: MigrationView;
  /** Ends all connections. */
  readonly signal: AbortSignal;
}

export interface Departure extends Transfer {
  readonly onRoute: (route: NonNullable<MigrationReceipt["route"]>) => void;
  readonly onProgress: (progress: MigrationProgress) => void;
  /** The guest has stopped, and the last of its state is about to leave. Throwing keeps it here. */
  readonly onSwitchover: () => void;
  /** Of this node's disks, in the pause of a migration that is verified. */
  readonly onChecksum: (digest: string) => void;
}

/** Takes a connection of the source that a member has relayed. */
export type Accept = (ws: WebSocket, purpose: Purpose) => void;

export interface Reception extends Transfer {
  readonly onPrepared: (endpoint: Endpoint, accept: Accept) => void;
  /** The source has said `sent`, QEMU has all of the guest, and the disks are synced. `digest` is their checksum. */
  readonly onReceived: (digest?: string) => void;
  readonly onResumed: (pauseMs: number) => void;
}
