/** What volumes' migrations need of their node. They do no I/O of their own, so the simulator runs them too. */
import type { MoveEndpoint, MoveProgress, MoveRole, VolumeMigrationView } from "@aether/core/internal/migration/volume/protocol";
import type { AgentPorts } from "../../ports.ts";
import type { FindAwaitedDisk } from "../cloud-disks/wait.ts";

export interface MovePorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly copier: Copier;
  readonly findAwaitedDisk?: FindAwaitedDisk;
  /** There is a new receipt. */
  readonly onChange: () => void;
}

/** One migration, as the view had it when the call was made. */
export interface Move extends VolumeMigrationView {
  readonly id: string;
}

export interface Pass {
  /** Nothing writes to the source. After this pass the target takes no other. */
  readonly isLast: boolean;
  readonly onProgress: (progress: Omit<MoveProgress, "pass">) => void;
}

/** The target cannot be reached, and nothing was tried there. */
export class Unreachable extends Error {}

/** The node's volumes, and the connections to the other node. Each call covers all volumes of the move, and can be repeated after a crash. */
export interface Copier {
  /** Asks the target whether it has had the last pass. */
  isComplete(move: Move, signal: AbortSignal): Promise<boolean>;
  /** Sends what the target lacks. Unless it is the last, both sides then compute checksums, which the last need not repeat. */
  send(move: Move, pass: Pass, signal: AbortSignal): Promise<void>;
  /** Durably lets the source refuse, or take, new writers. */
  setClosed(move: Move, isClosed: boolean): Promise<void>;
  isClosed(move: Move): Promise<boolean>;
  hasWriter(move: Move): boolean;

  /** Listens until `signal` aborts. Resolves when it has had the last pass, also from an earlier agent. */
  receive(move: Move, onListening: (endpoint: MoveEndpoint) => void, signal: AbortSignal): Promise<void>;
  /** The copy is the volume from now on, and no abort deletes it. */
  adopt(move: Move): Promise<void>;
  /** The checksum with which the copy was sealed, if it has been adopted. */
  readAdopted(move: Move): Promise<string | null>;

  /** Syncs the data, and resolves with its checksum. It trusts the times of files that it has read before. */
  seal(move: Move, role: MoveRole, signal: AbortSignal): Promise<string>;
  /** The checksum again, with every byte read that is still as it was sealed. */
  verify(move: Move, role: MoveRole, signal: AbortSignal): Promise<string>;
  /** Deletes this side's data: a source's only if it is closed, a target's only if it was not adopted. */
  discard(move: Move, role: MoveRole): Promise<void>;
  /** Deletes what `seal` has left. */
  tidy(move: Move, role: MoveRole): Promise<void>;

  /** Resolves when the running machine writes to both disks, and they have been compared. */
  mirror(move: Move, onProgress: Pass["onProgress"], signal: AbortSignal): Promise<void>;
  /** Pauses the guest, and seals both disks. */
  sealMirror(move: Move, signal: AbortSignal): Promise<Readonly<Record<MoveRole, string>>>;
  /** The guest goes on with the disk of this side. */
  endMirror(move: Move, role: MoveRole): Promise<void>;
}
