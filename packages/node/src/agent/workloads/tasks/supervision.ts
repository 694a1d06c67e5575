/** What a task's runner asks of the supervisor. */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { NetworkOwner, NodeAssignment } from "../runtime/runtime.ts";
import type { Slots } from "./slots.ts";

/** An assignment means that the task is to run. `as-is`: start and stop nothing, as while the view is not settled after a recovery. */
export type Wanted = NodeAssignment | "as-is" | "stopped" | "deleted";

export interface Supervision {
  readonly preparations: Slots;
  readonly starts: Slots;
  wanted(id: string): Wanted;
  leaseUntil(): number;
  startsUntil(id: string): number;
  /** Whether another placement, or a deletion, still holds what this one must have alone. */
  isBlocked(id: string, assignment: Assignment): boolean;
  /** Why it must not start, if another machine with a copy of this node's disk may be running it. */
  copyDoubt?(assignment: Assignment): string | undefined;
  /** The run on this node whose network a side container can join now. */
  findNetworkOwner?(assignment: Assignment): NetworkOwner | undefined;
  /** Whether a later placement of the instance may still get this one's own files. */
  keepsFiles(id: string): boolean;
  /** Whether the cluster takes reports with `awaitedService`, `cause` and `restartsInRow`. */
  tagsCauses(): boolean;
  onReleased(): void;
  onDeleted(id: string): void;
  /** Why an earlier placement of the instance cannot give back what it holds. */
  readonly earlierFault?: (assignment: Assignment) => string | undefined;
  /** A task that has ended cannot give back what it holds. */
  readonly onStuck?: () => void;
}
