/** The secrets in use that a restore would set back. A database keeps its newer password in its volume, and would refuse the older one. */
import type { PlannedThing } from "../../cluster/backup-format/plan.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import type { World } from "../../kernel/world.ts";
import { SecretRemoved } from "./events.ts";
import { usersOf } from "./grants.ts";
import { listHoldingVolumes } from "./holders.ts";
import { sealedAt, secrets } from "./state.ts";

export interface RevertedSecret {
  readonly name: string;
  /** The backup has no value for it. */
  readonly removed: boolean;
  /** Such as "workload db". */
  readonly usedBy: readonly string[];
  /** The volumes whose data may hold the present value. Absent if there are none. */
  readonly heldBy?: readonly string[];
}

export function findRevertedSecrets(
  grants: readonly SecretGrant[],
  world: World,
  things: readonly PlannedThing[],
): readonly RevertedSecret[] {
  return things.flatMap(({ noun, id: name, events }) => {
    if (noun !== secrets.name || sealedAt(world, name) === undefined) return [];
    const usedBy = usersOf(grants, world, name);
    const removed = events.some(({ type }) => type === SecretRemoved.type);
    const heldBy = listHoldingVolumes(world, name);
    if (heldBy.length > 0) return [{ name, removed, usedBy, heldBy }];
    return usedBy.length === 0 ? [] : [{ name, removed, usedBy }];
  });
}
