/**
 * Volumes that have migrated together lose their kept copies together. A spare copy would expire by itself, so a warning is enough for it.
 * A copy that may be the last good one needs consent by its volume's name.
 */
import type { VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { readNode } from "../../base/members/row.ts";
import { orNull } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { askForConsent } from "../../base/terminal/confirm-stakes.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { warn } from "../../workloads/workload/warnings.ts";

type KeptCopy = Pick<NonNullable<VolumeShown["spareCopy"]>, "migration" | "node">;

/** Returns the ids of the other volumes whose copies go with that of `id`, and of all that the person has agreed to give up. */
export async function confirmCompanions(
  api: Api,
  shell: Shell,
  id: string,
  { migration, node }: KeptCopy,
  confirmed: readonly string[],
): Promise<{ companions: readonly string[]; agreed: readonly string[] }> {
  const { items } = await allItems(api, volumesRoute, {});
  const companions = items.filter((other) => other.id !== id && other.spareCopy?.migration === migration);
  const volumes: VolumeAtStake[] = [];
  for (const companion of companions) {
    const { id: volume, fullName = volume, sizeBytes } = companion;
    warn(shell, [`the copy of ${fullName} goes too, because these volumes moved together`]);
    const doubt = await findDoubt(api, companion);
    if (doubt === null) continue;
    warn(shell, [`that may be the last good copy of ${fullName}: ${doubt}`]);
    volumes.push({
      volume,
      fullName,
      effect: "deleted",
      needsConsent: true,
      node,
      sizeBytes,
      usedBytes: null,
      lastBackupAt: null,
      owner: null,
    });
  }
  const { confirmVolumes = [] } = await askForConsent(shell, { volumes, serving: [] }, confirmed, () => []);
  return { companions: companions.map((companion) => companion.id), agreed: [id, ...confirmVolumes] };
}

/** Why the volume's present data may be damaged or lost, or null. */
async function findDoubt(api: Api, { node, driver, deleting, spareCopy }: VolumeShown): Promise<string | null> {
  if (deleting) return null;
  if (spareCopy?.phase === "disputed") return spareCopy.why;
  // In the other phases the copy is being deleted already, or the member refuses.
  if (spareCopy?.phase !== "verified" || isShared(driver)) return null;
  const holder = await orNull(readNode(api, node));
  return holder?.agent?.contact === "reachable" ? null : `${node} does not answer`;
}
