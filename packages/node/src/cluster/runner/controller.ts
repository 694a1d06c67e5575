/** The form of a controller that has observations, memory or effects (docs/internals/controllers.md). */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Controller, Wakeup } from "@aether/core/internal/kernel/controller";
import type { Steps } from "@aether/core/internal/kernel/steps";
import type { World } from "@aether/core/internal/kernel/world";
import type { Role } from "@aether/raft/internal/types";
import type { Answer } from "@aether/store/internal/types";

export interface NodeController {
  readonly name: string;
  /** Every applied entry wakes it, and its wake-ups name no things. */
  readonly watchesLog?: true;
  /** Default "leader": started for each leadership. "member": started once on every member, and swept at each change of role. */
  readonly runsOn?: "leader" | "member";
  /** It runs also on the leader of a paused cluster (core's cluster/old-data/pause.ts), where the others wait for the raise of the level. */
  readonly runsBelowFloor?: true;
  /** Least time from the start of one pass to the next. Default: none. */
  readonly gapMs?: number;
  /** It knows which work only a periodic sweep has found, and calls `noteWork` for just that. Its commands are not counted. */
  readonly auditsItself?: boolean;
  /** Told of this member's role at the runner's start and at each change, also while the controller is not started. */
  onRole?(role: Role): void;
  /** Keep the controller's memory in what this returns: it is dropped with the leadership. Must not throw. */
  start(context: ControllerContext): Reconciler;
}

export interface Reconciler {
  /**
   * One pass; never two at once. The commands are treated as those of core's `Controller`. `now` is cluster time.
   * A pass in steps may be spread over several turns of the event loop, so rows may change between two steps.
   */
  reconcile(wakeup: Wakeup, now: number): readonly Command[] | Promise<readonly Command[]> | Steps<readonly Command[]>;
  /** Aborts effects and unsubscribes. A pass may still be running. The runner's `stop` waits for the result. */
  stop?(): void | Promise<void>;
}

/** Valid for one start. Afterwards `submit` refuses, and waking does nothing. */
export interface ControllerContext {
  /** A change of what was read here wakes the controller. */
  readonly world: World;
  readonly isActive: () => boolean;
  /** Asks for a pass, because of an observation. */
  readonly wake: () => void;
  /** Asks for a pass that does the rest of this one's work. Unlike after `wake`, what it finds still counts as found by a sweep. */
  readonly continuePass?: () => void;
  /** Asks for one pass within `ms`. Only the earliest request is kept, so ask in every pass. */
  readonly wakeIn: (ms: number) => void;
  /** For a controller that needs the answer, and deals with a refusal itself. Only a leader's store accepts it. */
  readonly submit: (command: Command) => Promise<Answer>;
  /** Tells that the pass begins work whose command comes after the pass, so that a sweep which finds such work is counted too. */
  readonly noteWork?: (work: string) => void;
}

export const fromPure = (controller: Controller): NodeController => ({
  name: controller.name,
  start: ({ world }) => ({ reconcile: (wakeup, now) => controller.reconcile(world, wakeup, now) }),
});
