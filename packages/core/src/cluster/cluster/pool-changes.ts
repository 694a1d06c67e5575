/** What may change in `[[pools]]`. */
import type { Difference } from "../../config/changes.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import type { World } from "../../kernel/world.ts";
import { agents } from "../agent/state.ts";
import { supports } from "./state.ts";

/** A pool stays while it has agents. They would be healed with other machines, and be removed by the next scaling of the default pool. */
export function poolsRefusal(world: World, changes: readonly Difference[]): Rejection | null {
  const ofPools = changes.filter(({ key }) => key.startsWith("pools."));
  if (ofPools.length === 0) return null;
  // A leader of the previous release would make the pool's machines without these keys.
  const newKey = ofPools.find(({ key }) => /\.(?:zones|labels|processor|image|bundle_url|remove_after)$/.test(key));
  if (newKey !== undefined && !supports(world, "machineLabels")) return refuseFeature("machineLabels", newKey.key);
  const isRemoved = (pool: string): boolean =>
    pool !== defaultProfile.pool && ofPools.some(({ key, wanted }) => key === `pools.${pool}.name` && wanted === null);
  const managed = ["staying", "leaving"].flatMap((key) => world.by(agents, "managed", key));
  const agent = managed.find(({ row }) => isRemoved(row.profile.pool));
  if (agent === undefined) return null;
  const { pool } = agent.row.profile;
  return reject(
    "conflict",
    `pool ${pool} still has agents, such as ${agent.id}`,
    `first: aether cluster scale --agents 0 --pool ${pool}`,
  );
}
