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

export function stateText({ deleting, inUse, replication, standalone, workload }: VolumeShown): string {
  const { attachment = null } = standalone ?? {};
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
