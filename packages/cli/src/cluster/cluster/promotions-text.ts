/** The lines of `aether cluster status` about replicas that can be promoted, and that the leader has not promoted by itself. */
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull } from "../../base/placement/read.ts";
import { lossText, volumesRoute } from "../../base/placement/volumes.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Paint } from "../../base/terminal/shell.ts";

export interface Promotion {
  readonly volume: string;
  readonly fullName?: string;
  readonly node: string;
  readonly lossMs: number | null;
}

export async function findPromotions(api: Api, timeoutMs: number): Promise<readonly Promotion[]> {
  const volumes = await orNull(allItems(api, volumesRoute, { stale: true, timeoutMs }));
  return volumes?.items.flatMap(promotionOf) ?? [];
}

function promotionOf({ id, fullName, node, replication }: VolumeShown): readonly Promotion[] {
  if (replication?.promotable !== true || replication.promoting) return [];
  return [{ volume: id, ...(fullName !== undefined && { fullName }), node, lossMs: replication.lossMs }];
}

const shownMax = 3;

export function renderPromotions(promotions: readonly Promotion[], paint: Paint): string {
  const lines = promotions
    .slice(0, shownMax)
    .flatMap(({ volume, fullName = volume, node, lossMs }) => [
      paint("red", `NEEDS A PERSON: volume ${fullName} waits for ${node}`),
      `  its replica lacks ${lossText(lossMs)}`,
      `  to go on with it: aether volume promote ${fullName}`,
    ]);
  if (promotions.length > shownMax)
    lines.push(`and ${counted(promotions.length - shownMax, "more volume")}; see: aether volume list`);
  return lines.map((line) => `${line}\n`).join("");
}
