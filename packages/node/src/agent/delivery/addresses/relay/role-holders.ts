/**
 * Decides which instances have a role, from this node's own checks, so that it needs neither members nor the agent.
 *
 * Any role but `primary` is held by each listed instance that passes. For `primary` the first rule that applies decides:
 * 1. Nobody, if more than half of the instances are unreachable. This node is on the small side of a partition, and the other may have a new primary.
 * 2. Nobody, if two pass. No node can tell which is right, and each must give the same answer.
 * 3. The one that passes. But a new holder waits until all have been asked once, since a slower one may claim the role too.
 * 4. The holder stays while it is listed and only fails to answer. That may be only load, and nobody else claims the role.
 *
 * The primary is still checked after it has been unlisted, as when it is told to stop. So it serves until it has handed the role over.
 *
 * A role with a command is claimed by the report of the instance's own node, and the check only shows that the instance is reachable. No report
 * arrives for an unlisted instance, so it serves only until a listed one claims the role.
 */
import type { InstanceCheck } from "@aether/core/internal/delivery/routing/spec";
import { primaryRole, roleCheckMs } from "@aether/core/internal/workloads/spec/roles";
import { askInstance, type Answer } from "../../../workloads/resources/health-check.ts";

export interface Claimant {
  readonly id: string;
  readonly host: string;
  readonly localAddress?: string | undefined;
  readonly check: InstanceCheck;
  /** Only for a role with a command: whether that passes. */
  readonly isReported?: boolean;
}

interface Watched {
  claimant: Claimant;
  isListed: boolean;
  answer: Answer | "not-asked";
  /** Checks in a row without an answer, and those without even a connection. */
  misses: number;
  failedDials: number;
  timer?: NodeJS.Timeout;
}

/** One miss may be a lost packet, or a stall of this process. */
const missesMax = 3;

const isSilence = (answer: Watched["answer"]): boolean => answer === "slow" || answer === "unreachable";
const passes = ({ answer, claimant }: Watched): boolean => answer === "passed" && claimant.isReported !== false;

export class RoleHolders {
  /** The ids of the instances that get connections. */
  ids: ReadonlySet<string> = new Set();
  readonly isExclusive: boolean;
  readonly #onChange: () => void;
  readonly #ask: typeof askInstance;
  readonly #watched = new Map<string, Watched>();

  constructor(role: string, onChange: () => void, ask = askInstance) {
    this.#ask = ask;
    this.isExclusive = role === primaryRole;
    this.#onChange = onChange;
  }

  /** Sets the listed instances. */
  follow(claimants: readonly Claimant[]): void {
    for (const watched of this.#watched.values()) watched.isListed = false;
    for (const claimant of claimants) {
      const known = this.#watched.get(claimant.id);
      if (known === undefined) this.#begin(claimant);
      else Object.assign(known, { claimant, isListed: true });
    }
    this.#decide();
  }

  close(): void {
    for (const id of this.#watched.keys()) this.#forget(id);
  }

  #begin(claimant: Claimant): void {
    const watched: Watched = { claimant, isListed: true, answer: "not-asked", misses: 0, failedDials: 0 };
    this.#watched.set(claimant.id, watched);
    void this.#check(watched);
  }

  #forget(id: string): void {
    clearTimeout(this.#watched.get(id)?.timer);
    this.#watched.delete(id);
  }

  async #check(watched: Watched): Promise<void> {
    const { id, host, localAddress, check } = watched.claimant;
    const answer = await this.#ask(host, check, localAddress);
    if (this.#watched.get(id) !== watched) return;
    watched.answer = answer;
    watched.misses = isSilence(answer) ? watched.misses + 1 : 0;
    watched.failedDials = answer === "unreachable" ? watched.failedDials + 1 : 0;
    watched.timer = setTimeout(() => void this.#check(watched), roleCheckMs.interval);
    this.#decide();
  }

  #decide(): void {
    const hasReportedClaim = [...this.#watched.values()].some(
      ({ isListed, claimant }) => isListed && claimant.isReported === true,
    );
    // An unlisted instance is dropped at its first failure, because its port may go to another program.
    for (const [id, one] of this.#watched) {
      const isSuperseded = hasReportedClaim && one.claimant.isReported !== undefined;
      if (!one.isListed && (isSuperseded || !this.isExclusive || !passes(one))) this.#forget(id);
    }
    const all = [...this.#watched.values()];
    const ids = new Set((this.isExclusive ? this.#choosePrimary(all) : this.#chooseAll(all)).map(({ claimant }) => claimant.id));
    if (ids.size === this.ids.size && [...ids].every((id) => this.ids.has(id))) return;
    this.ids = ids;
    this.#onChange();
  }

  #chooseAll(all: readonly Watched[]): readonly Watched[] {
    return all.filter((one) => passes(one) || (this.#isSlowHolder(one) && one.misses < missesMax));
  }

  #choosePrimary(all: readonly Watched[]): readonly Watched[] {
    const [passing, rival] = all.filter(passes);
    const isNew = passing !== undefined && !this.ids.has(passing.claimant.id);
    // A new holder needs answers now. An old one loses the role only after several misses.
    const unreachable = all.filter(({ failedDials }) => failedDials >= (isNew ? 1 : missesMax));
    if (2 * unreachable.length > all.length || rival !== undefined) return [];
    if (passing === undefined) return all.filter((one) => this.#isSlowHolder(one));
    return isNew && all.some(({ answer }) => answer === "not-asked") ? [] : [passing];
  }

  #isSlowHolder = ({ claimant, answer }: Watched): boolean =>
    isSilence(answer) && claimant.isReported !== false && this.ids.has(claimant.id);
}
