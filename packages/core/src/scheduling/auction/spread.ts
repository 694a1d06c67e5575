/** How many instances of a workload each node, rack or failure domain has. */
import type { World } from "../../kernel/world.ts";
import { findCandidate, type Candidate } from "../../workloads/placement/eligibility.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/** A service prefers different nodes unless it says otherwise. The default is not stored in the spec, where it would count as an update. */
export const spreadKeyOf = ({ type, spread }: WorkloadSpec): string | undefined =>
  spread?.by ?? (type === "service" ? "node" : undefined);

export class Spread {
  readonly #world: World;
  readonly #by: string | undefined;
  readonly #counts = new Map<string, number>();

  /** Without `by` every count is 0. */
  constructor(world: World, by: string | undefined, staying: readonly { readonly row: { readonly node: string } }[]) {
    this.#world = world;
    this.#by = by;
    for (const { row } of staying) this.add(row.node);
  }

  countAt(node: Candidate): number {
    return this.#by === undefined ? 0 : (this.#counts.get(domainOf(node, this.#by)) ?? 0);
  }

  add(name: string | undefined, count = 1): void {
    if (this.#by === undefined || name === undefined) return;
    const node = findCandidate(this.#world, name);
    if (node !== undefined) this.#counts.set(domainOf(node, this.#by), this.countAt(node) + count);
  }
}

/** Nodes without the label are one domain: nothing says that they fail apart. */
const domainOf = ({ name, profile }: Candidate, by: string): string => (by === "node" ? name : (profile.labels[by] ?? ""));
