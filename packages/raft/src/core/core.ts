import type { Boot, CoreOptions, CoreStatus, Input, LogView, NodeId, Outcome, Progress, RaftCore, Ready } from "../types.ts";
import { digestState } from "./digest.ts";
import { checkStep, type Marks, marksOf, WholeChecks } from "./invariants.ts";
import { collect, hasReady } from "./ready.ts";
import { becomeFollower } from "./roles.ts";
import { RaftState } from "./state.ts";
import { step } from "./step.ts";

/**
 * One member's consensus as a pure step function. It does no I/O, reads no clock and starts nothing: inputs go in through
 * `step`, what is to be written, sent and applied comes out of `take`. The contract between the two is `README.md`.
 *
 * Throws {@link Broken} when what was booted from contradicts itself.
 */
export function makeCore(options: CoreOptions, boot: Boot, log: LogView): RaftCore {
  return new Core(new RaftState(options, boot, log));
}

class Core implements RaftCore {
  private readonly state: RaftState;
  private readonly marks: Marks;
  private readonly whole: WholeChecks | null;

  constructor(state: RaftState) {
    becomeFollower(state, state.term, 0);
    this.state = state;
    this.marks = marksOf(state);
    this.whole = state.options.checks === "full" ? new WholeChecks() : null;
  }

  step(i: Input): Outcome | undefined {
    const outcome = step(this.state, i);
    checkStep(this.state, this.marks);
    this.whole?.check(this.state);
    return outcome;
  }

  pending(): boolean {
    return hasReady(this.state);
  }

  take(): Ready {
    return collect(this.state);
  }

  status(): CoreStatus {
    const { state } = this;
    const progress = new Map<NodeId, Progress>();
    if (state.state === "leader") for (const peer of state.tracker.peers) progress.set(peer.id, peer.view());
    return {
      id: state.id,
      role: { state: state.state, term: state.term, leader: state.leader },
      hard: { term: state.term, vote: state.vote, commit: state.log.committed },
      applied: state.log.applied,
      last: state.log.last(),
      membership: state.membership(),
      progress,
      transferee: state.transferee,
      rejectedMessages: state.rejectedMessages,
    };
  }

  digest(): string {
    return digestState(this.state);
  }
}
