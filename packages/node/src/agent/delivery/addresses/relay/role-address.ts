/** The address of a role in the relay. All its ports share one set of checks, and lead to the same instances. */
import type { Forward, Side } from "../table.ts";
import { RoleHolders } from "./role-holders.ts";
import type { Targets } from "./targets.ts";

export interface RolePort {
  readonly forward: Forward;
  readonly targets: Targets;
}

export class RoleAddress {
  readonly #holders: RoleHolders;
  #ports: readonly RolePort[] = [];

  constructor(role: string) {
    this.#holders = new RoleHolders(role, () => this.#lead());
  }

  /** Call it with each new table. */
  follow(ports: readonly RolePort[]): void {
    this.#ports = ports;
    const instances = ports.flatMap(({ forward }) => forward.sides.flatMap((side) => side.instances));
    this.#holders.follow(
      instances.flatMap(({ host, localAddress, claimant }) => (claimant ? { ...claimant, host, localAddress } : [])),
    );
    this.#lead();
  }

  close(): void {
    this.#holders.close();
  }

  #lead(): void {
    const { ids, isExclusive } = this.#holders;
    for (const { forward, targets } of this.#ports) {
      const listed = withOnly(forward.sides, ids);
      // The table may no longer have the primary, which keeps its connections while it passes the check.
      targets.set(listed.length === 0 && isExclusive ? withOnly(targets.sides, ids) : listed);
      // An instance of another role that is merely unlisted drains, as behind any lasting address.
      const listedIds = new Set(forward.sides.flatMap(({ instances }) => instances.map(({ claimant }) => claimant?.id)));
      targets.bar(({ claimant }) => !ids.has(claimant?.id ?? "") && (isExclusive || listedIds.has(claimant?.id)));
    }
  }
}

function withOnly(sides: readonly Side[], ids: ReadonlySet<string>): readonly Side[] {
  return sides.flatMap((side) => {
    const instances = side.instances.filter(({ claimant }) => ids.has(claimant?.id ?? ""));
    return instances.length === 0 ? [] : { ...side, instances };
  });
}
