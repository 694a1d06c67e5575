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

  countAt(node: Pick<Candidate, "name" | "profile">): number {
    return this.#by === undefined ? 0 : (this.#counts.get(domainOf(node, this.#by)) ?? 0);
  }

  add(name: string | undefined, count = 1): void {
    if (this.#by === undefined || name === undefined) return;
    const domain = this.#findDomain(name, this.#by);
    if (domain !== undefined) this.#counts.set(domain, (this.#counts.get(domain) ?? 0) + count);
  }

  /** Each batch counts all instances of its workloads, so the default spread reads no row. Only candidates are asked for their counts. */
  #findDomain(name: string, by: string): string | undefined {
    if (by === "node") return name;
    const node = findCandidate(this.#world, name);
    return node && domainOf(node, by);
  }
}

/** Nodes without the label are one domain: nothing says that they fail apart. */
export const domainOf = ({ name, profile }: Pick<Candidate, "name" | "profile">, by: string): string =>
  by === "node" ? name : (profile.labels[by] ?? "");
