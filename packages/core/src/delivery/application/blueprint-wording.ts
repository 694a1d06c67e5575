/**
 * A service or job that a blueprint only words differently gets no release (docs/internals/workloads.md). The deployment
 * is decided as if the blueprint had the stored wording, and the events that bring the blueprint's own come last.
 */
import { supports } from "../../cluster/cluster/state.ts";
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { withOwnLiterals } from "../../workloads/spec/sealed-values.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import {
  adoptsWording,
  announceNewSecrets,
  inStoredWording,
  rewordPlaces,
  type Comparer,
} from "../../workloads/workload/rewording.ts";
import { listOwnedWorkloads, listSpecPlaces } from "./spec-places.ts";

/** A rewording can wait for the next deployment, so it never takes the room that an entry needs for real changes. */
const entryShareBytes = 384 * 1024;

export class BlueprintWording {
  readonly #comparer: Comparer;
  readonly #kept = new Map<string, { readonly wanted: WorkloadSpec; readonly stored: WorkloadSpec }>();

  constructor(comparer: Comparer) {
    this.#comparer = comparer;
  }

  /** The spec with which the deployment goes on. `isUnchanged` says whether a spec in the stored wording needs no new instances. */
  choose(
    owner: string,
    given: WorkloadSpec,
    stored: WorkloadSpec | null | undefined,
    isUnchanged: (spec: WorkloadSpec) => boolean,
  ): WorkloadSpec {
    if (!supports(this.#comparer.world, "rewording")) return given;
    const wanted = withOwnLiterals(given);
    const kept = stored == null ? undefined : inStoredWording(this.#comparer, wanted, stored);
    if (stored == null || kept === undefined || !isUnchanged(kept)) return wanted;
    this.#kept.set(owner, { wanted, stored });
    return kept;
  }

  /** What follows the deployment's `others` in their entry. */
  events(others: readonly DomainEvent[], { plannedBytes = 0 }: DecideContext): readonly DomainEvent[] {
    if (this.#kept.size === 0) return [];
    const { world } = this.#comparer;
    const events: DomainEvent[] = [];
    const announced = new Map<string, DomainEvent>();
    let entryBytes = plannedBytes + jsonBytes(others);
    for (const [owner, { wanted, stored }] of this.#kept) {
      if (!adoptsWording(world, listOwnedWorkloads(world, owner), wanted, stored)) continue;
      const reworded = rewordPlaces(listSpecPlaces(world, owner), stored, wanted.template);
      const addedBytes = jsonBytes(reworded);
      if (entryBytes + addedBytes > entryShareBytes) continue;
      entryBytes += addedBytes;
      events.push(...reworded);
      for (const event of announceNewSecrets(world, wanted, stored)) announced.set(event.id, event);
    }
    return [...events, ...announced.values()];
  }
}
