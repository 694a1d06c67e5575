import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Api } from "../context/api.ts";
import { allItems, listRoute } from "../context/list-items.ts";
import { exit, Failure } from "../terminal/failure.ts";

export const volumesRoute = listRoute("workloads", "volumes", "volumes", ({ id }) => id);

export const readVolume = async (api: Api, id: string): Promise<VolumeShown | undefined> =>
  (await allItems(api, volumesRoute, { prefix: id, limit: 1 })).items.find((each) => each.id === id);

export async function requireVolume(api: Api, id: string): Promise<VolumeShown> {
  const volume = await readVolume(api, id);
  if (volume !== undefined) return volume;
  throw new Failure(exit.notFound, `there is no volume ${JSON.stringify(id)}`, "see: aether volume list");
}

const prepositions = { reserved: "for", attaching: "to", attached: "to", detaching: "from" };

export function stateText({ deleting, inUse, lost, replication, standalone, workload }: VolumeShown): string {
  const { attachment = null } = standalone ?? {};
  if (lost !== undefined && !deleting && replication?.promoting !== true) return "lost";
  if (attachment !== null) return `${attachment.state} ${prepositions[attachment.state]} ${attachment.instance}`;
  if (inUse && standalone !== undefined) return `in use by ${workload}`;
  if (deleting) return "deleting";
  if (replication?.promoting === true) return "promoting";
  return inUse ? "in use" : "idle";
}

export function lossText(ms: number | null): string {
  if (ms === null) return "everything";
  return ms === 0 ? "nothing" : `up to ${spanText(ms)} of writes`;
}

/** A node tries a deletion again every 5 s. A fault that outlasts two more tries will not pass by itself. */
const lastingFaultMs = 12_000;

/** For one wait. The returned function is given a volume that is being deleted, and throws once its node keeps failing at that. */
export function watchDeletion(): (volume: Pick<VolumeShown, "id" | "fullName" | "fault">) => void {
  const firstSeenAt = new Map<string, number>();
  return ({ id, fullName = id, fault }) => {
    if (fault === undefined) return void firstSeenAt.delete(id);
    const seenAt = firstSeenAt.getOrInsertComputed(id, () => performance.now());
    if (performance.now() - seenAt < lastingFaultMs) return;
    const hint = `the order stands, and the node keeps trying; see: aether volume show ${fullName}`;
    throw new Failure(exit.failed, `volume ${fullName} is not deleted: ${fault}`, hint);
  };
}
