/** Which version of the join file a leader puts into a member's user data: docs/internals/cluster/enrolment.md, "Older names". */
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { instances } from "@aether/core/internal/cluster/cloud-instance/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { Joins } from "../../cluster/enrolment/joins.ts";

/** Below this feature level the next leader may be one that can only write version 1. */
const version2Level = 3;

export const withJoinVersion = (joins: Joins, world: World): Joins => ({
  ...joins,
  specOf: (who) => {
    const older = joins.specOf({ ...who, joinVersion: 1 });
    if ((theCluster(world)?.row.featureLevel ?? 1) < version2Level) return older;
    const isBegun = world.get(instances, who.node)?.row.spec === specDigest(older);
    return isBegun ? older : joins.specOf({ ...who, joinVersion: 2 });
  },
});
