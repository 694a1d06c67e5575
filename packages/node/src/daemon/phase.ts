/** What a daemon is doing. */
import type { NodeId } from "@aether/raft/internal/types";
import type { EventStore } from "@aether/store/internal/types";
import type { Services } from "./services.ts";
import type { StaleServices } from "./stale-services.ts";

export type Phase =
  /** No member yet, or none any more. `why` is for people. */
  | { readonly kind: "opening" | "waiting" | "ended"; readonly why: string }
  /** The disk is open and the rejoin check runs. The member takes no part in Raft yet, and only its `stale` services answer. */
  | {
      readonly kind: "vouching";
      readonly why: string;
      readonly member: NodeId;
      readonly store: EventStore;
      readonly last: number;
      readonly term: number;
      readonly stale?: StaleServices | undefined;
    }
  | { readonly kind: "running"; readonly services: Services };

/** The phase, shared by the steps that move a daemon from one to the next. */
export class Lifecycle {
  phase: Phase = { kind: "opening", why: "the data folder is being opened" };
  isEnding = false;
  #wake: () => void = () => undefined;

  wake(): void {
    this.#wake();
  }

  /** Ends early when something happens that the waiting loop should look at. */
  pause(ms: number): Promise<void> {
    return new Promise((resume) => {
      const timer = setTimeout(resume, ms);
      this.#wake = () => {
        clearTimeout(timer);
        resume();
      };
    });
  }
}
