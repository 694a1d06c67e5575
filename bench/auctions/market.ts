/** A fleet of bidders: declares workloads, waits for their placements, and reads what the log holds of them. */
import type { AuditAnswer } from "@aether/core/internal/api/log-routes";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import type { TlsMaterial } from "@aether/node/internal/base/pki/tls";
import { Kind } from "@aether/raft/internal/types";
import { decodeEntry } from "@aether/store/internal/events/entry-codec";
import type { AetherCluster } from "../aether-cluster.ts";
import { Fleet } from "../agents/fleet.ts";
import { pause } from "../stage.ts";
import { Bidder } from "./bidder.ts";

export interface Logged {
  readonly bytes: number;
  readonly events: readonly DomainEvent[];
}

export class Market {
  readonly fleet: Fleet;
  readonly bidders = new Map<string, Bidder>();
  placedTwice = 0;
  readonly #instances = new Set<string>();
  /** By workload. */
  readonly #listeners = new Map<string, () => void>();

  constructor(cluster: AetherCluster, operator: TlsMaterial) {
    this.fleet = new Fleet(cluster, operator, (name) => {
      const work = new Bidder((assignment) => this.#placed(assignment));
      this.bidders.set(name, work);
      return { work, topics: work.topics };
    });
  }

  /** Submits so many workloads at once. Resolves with the time of each placement, when there are `wanted` or the time is up. */
  async place(workloads: number, spec: WorkloadSpec, wanted: number, withinMs: number): Promise<readonly number[]> {
    const times = new Array<number>();
    const done = Promise.withResolvers<void>();
    const began = performance.now();
    const timer = setTimeout(done.resolve, withinMs);
    for (let n = 0; n < workloads; n++) {
      const name = `work-${this.#listeners.size}`;
      this.#listeners.set(name, () => times.push(performance.now() - began) === wanted && done.resolve());
      this.fleet.submit(DeclareWorkload.of(name, { spec })).catch(done.reject);
    }
    await done.promise.finally(() => clearTimeout(timer));
    return [...times];
  }

  /** Waits a few seconds at most until the receipts have ebbed. */
  async settle(): Promise<void> {
    for (let polls = 0, before = -Infinity; polls < 20; polls++) {
      const { applied } = await this.fleet.leader();
      if (applied - before < 20) return;
      before = applied;
      await pause(200);
    }
  }

  async loggedAfter(index: number): Promise<readonly Logged[]> {
    const { place, applied } = await this.fleet.leader();
    const logged = new Array<Logged>();
    for (let from = index + 1; from <= applied;) {
      const { to, entries } = await this.fleet.read<typeof AuditAnswer.Type>(place, `/v1/audit?from=${from}&limit=1000`);
      for (const { kind, data } of entries) {
        const bytes = Buffer.from(data, "base64");
        if (kind === Kind.normal) logged.push({ bytes: bytes.length, events: decodeEntry(bytes).events });
      }
      from = to + 1;
    }
    return logged;
  }

  #placed({ workload, slot }: Assignment): void {
    const instance = `${workload}.${slot}`;
    if (this.#instances.has(instance)) this.placedTwice += 1;
    else this.#listeners.get(workload)?.();
    this.#instances.add(instance);
  }
}
