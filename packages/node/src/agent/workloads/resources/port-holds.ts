/**
 * Holds back ports that workloads have given up. A silent node may still send their traffic there, so no unrelated workload gets them until
 * all nodes have heard of the change (docs/internals/delivery.md, "Held ports").
 * A hold passes two waits of `settleMs`. After the first, every node that was silent when the port was given up has been declared lost. The
 * hold ends after the second, in which none of those nodes may still be lost. Both are decided by the horizon, which comes with each
 * confirmed heartbeat: the member's index in the log, and the node that has been lost for longest.
 */
import type { Horizon } from "@aether/core/internal/cluster/agent-protocol/frames";
import { leaseMs, settleMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { serviceOfWorkload } from "@aether/core/internal/delivery/discovery/naming";
import { heldPortsFile, type AgentFolder } from "../../folder.ts";
import type { AgentClock, AgentPorts } from "../../ports.ts";
import type { Task } from "../runtime/runtime.ts";
import { reasonOf } from "../tasks/record.ts";

export type PortUser = Pick<Task, "tenant" | "workload" | "type">;

export interface HoldPorts extends Pick<AgentPorts, "log"> {
  readonly folder: Pick<AgentFolder, "read" | "save">;
  readonly clock: Pick<AgentClock, "now">;
}

/** As it is stored. `name`: of the port in the template. */
interface Owner extends Pick<Task, "tenant" | "workload"> {
  readonly name: string;
}

interface Hold {
  readonly owner: Owner;
  /** Since when the leader has been heard without a gap, and since when no lost node stands in the way. */
  heardSince: number;
  clearSince: number;
  /** The log's index `settleMs` after the port was given up; Infinity until then. Only a node that was lost at or before it blocks the port. */
  index: number;
}

export class PortHolds {
  readonly #ports: HoldPorts;
  readonly #holds = new Map<number, Hold>();
  #confirmedAt = -Infinity;
  #lost: Horizon["lost"];
  #isUnsure = false;
  #saving = Promise.resolve();

  constructor(ports: HoldPorts) {
    this.#ports = ports;
  }

  get ports(): readonly number[] {
    return [...this.#holds.keys()];
  }

  /** What frees ports, for the end of a message. */
  get advice(): string {
    const node = this.#lost?.node;
    if (this.#lost?.isOutdated) return `the outdated agent of ${node} may still route there; run: aether cluster upgrade`;
    return node === undefined
      ? `it is free after ${settleMs / 60_000} minutes in which one leader hears all nodes`
      : `the lost node ${node} may still route there; if it is off for good: aether node shutdown ${node} --force --reason gone`;
  }

  async load(): Promise<void> {
    const stored = await this.#ports.folder.read<[number, Owner][]>(heldPortsFile).catch((error: unknown) => {
      this.#ports.log.warn("held-ports-lost", { why: reasonOf(error) });
    });
    for (const [port, owner] of stored ?? []) this.#holds.set(port, this.#newHold(owner));
  }

  has = (port: number): boolean => this.#holds.has(port);

  /** The held ports that this workload had under this name. Taking them again keeps a crash loop from using up the range. */
  ownedBy({ tenant, workload }: PortUser, name: string): readonly number[] {
    const isOwn = (owner: Owner): boolean => owner.tenant === tenant && owner.workload === workload && owner.name === name;
    return [...this.#holds].flatMap(([port, { owner }]) => (isOwn(owner) ? [port] : []));
  }

  /**
   * Why this workload cannot have a fixed port, or null. A service's next release must get it. So does any workload of the same
   * tenant while no lost node is in the way: people hand such ports on by choice, and would otherwise always wait for minutes.
   */
  obstacle({ tenant, workload }: PortUser, port: number): string | null {
    const hold = this.#holds.get(port);
    if (hold === undefined) return null;
    const mayInherit = serviceOfWorkload(hold.owner.workload) === serviceOfWorkload(workload) || !this.#isBlocked(hold);
    return hold.owner.tenant === tenant && mayInherit ? null : `port ${port} is held for its last workload: ${this.advice}`;
  }

  /** Holds ports that a task has given up, and resolves when that is on disk. A job's ports are not held, because nothing routes to a job. */
  hold({ tenant, workload, type }: PortUser, ports: Task["ports"]): Promise<void> {
    const given = type === "job" ? [] : Object.entries(ports);
    for (const [name, port] of given) this.#holds.set(port, this.#newHold({ tenant, workload, name }));
    return given.length === 0 ? Promise.resolve() : this.#save();
  }

  /** Call it with each confirmed heartbeat. Returns whether ports have come free. */
  confirm(horizon: Horizon = { index: 0 }): boolean {
    const now = this.#ports.clock.now();
    const before = this.#holds.size;
    // After a gap in confirmations, all waits start again: without a leader no node is declared lost, and a recovery restarts the indexes.
    // So they do while the leader is unsure: each election or stall gives a silent node more time, without any end.
    this.#isUnsure = horizon.unsure === true;
    const hadGap = now - this.#confirmedAt > leaseMs || this.#isUnsure;
    this.#confirmedAt = now;
    this.#lost = horizon.lost;
    for (const [port, hold] of this.#holds) {
      if (hadGap) Object.assign(hold, this.#newHold(hold.owner));
      if (hold.index === Infinity && now - hold.heardSince >= settleMs) hold.index = horizon.index;
      if (this.#isBlocked(hold)) hold.clearSince = now;
      else if (now - hold.clearSince >= settleMs) this.#holds.delete(port);
    }
    if (this.#holds.size === before) return false;
    void this.#save();
    return true;
  }

  /** Resolves when the pending writes are done. */
  close = (): Promise<void> => this.#saving;

  /** Whether a node is lost, or may be, that may have missed the change. While the hold's index is Infinity, any lost node counts. */
  #isBlocked({ index }: Hold): boolean {
    return this.#isUnsure || (this.#lost !== undefined && this.#lost.index <= index);
  }

  #newHold(owner: Owner): Hold {
    const now = this.#ports.clock.now();
    return { owner, heardSince: now, clearSince: now, index: Infinity };
  }

  /** It never rejects: a full disk must not keep a workload from ending. */
  #save(): Promise<void> {
    const save = () =>
      this.#ports.folder.save(
        heldPortsFile,
        Array.from(this.#holds, ([port, { owner }]) => [port, owner]),
      );
    this.#saving = this.#saving
      .then(save)
      .catch((error: unknown) => this.#ports.log.warn("held-ports-not-saved", { why: reasonOf(error) }));
    return this.#saving;
  }
}
