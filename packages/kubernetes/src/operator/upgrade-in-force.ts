/**
 * Flux, or a restore, creates a finished ReplicationUpgrade again. Aether refuses an upgrade with nothing to do, so that object would wait,
 * and would hold the next new volume without anybody's approval. So an object concerns only volumes that exist, and ends if none needs it.
 */
import type { UpgradeRequest } from "@aether/core/internal/sites/replication-upgrade/spec";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { ifFound, readPages, type Aether } from "../aether/client.ts";
import { Interruption, ready } from "../reconcile/outcome.ts";
import { failed } from "./operation.ts";
import { isMirrored } from "@aether/core/internal/workloads/spec/drivers";

/** The request without the volumes that have their copies. Throws the object's end if no volume is left. */
export async function narrowUpgrade(aether: Aether, request: UpgradeRequest): Promise<UpgradeRequest> {
  const volumes = await (request.volumes === undefined ? listDrbdVolumes(aether) : readNamed(aether, request.volumes));
  if (volumes.length === 0) throw missing("there is no DRBD volume");
  const lacking = volumes.filter((volume) => countCopies(volume) < request.copies).map(({ id }) => id);
  if (lacking.length > 0) return request.volumes === undefined ? request : { ...request, volumes: lacking };
  const message = `each volume has ${request.copies} copies already`;
  throw new Interruption(ready("Succeeded", message, { status: { phase: "Succeeded" } }));
}

const listDrbdVolumes = (aether: Aether): Promise<readonly VolumeShown[]> =>
  readPages(
    (after) => aether.workloads.volumes({ query: { after } }),
    ({ volumes }) => volumes.filter(({ driver, deleting }) => isMirrored(driver) && !deleting),
  );

const readNamed = (aether: Aether, ids: readonly string[]): Promise<readonly VolumeShown[]> =>
  Promise.all(
    ids.map(async (id) => {
      const volume = await ifFound(aether.workloads.volume(id));
      if (volume === undefined) throw missing(`there is no volume ${id}`);
      return volume;
    }),
  );

const missing = (what: string): Interruption =>
  new Interruption(failed("NoVolume", `${what}; create this object again once aether volume list shows the volume`));

/** As `copiesOf` counts on the members. */
const countCopies = ({ node: primary, copies = [] }: VolumeShown): number =>
  1 + copies.filter(({ node, state, onTrial }) => node !== primary && state !== "leaving" && !onTrial).length;
