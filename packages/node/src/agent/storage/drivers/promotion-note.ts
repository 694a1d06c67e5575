/** A file that records that a promotion, restore or migration has given this node a volume. A recovered cluster may have lost that fact. */
import { existsSync, readdirSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { textIn } from "@aether/system/internal/read-or-empty";
import { syncFolder } from "@aether/system/internal/durable-file";
import { volumeFolder } from "./folder.ts";

const suffix = "@promoted";
const reportedMax = 100;
const fileOf = (dataDir: string, id: string): string => `${volumeFolder(dataDir, id)}${suffix}`;

/** The note, if it is newer than `than`. */
function newerNote(dataDir: string, id: string, than: Epoch | null): Epoch | null {
  const [, generation, index] = /^(\d+)\.(\d+)\n$/.exec(textIn(fileOf(dataDir, id))) ?? [];
  const noted = { generation: Number(generation), index: Number(index) };
  return compareEpochs(noted, than ?? { generation: 0, index: 0 }) > 0 ? noted : null;
}

export async function notePromotion(dataDir: string, id: string, { generation, index }: Epoch): Promise<void> {
  const file = fileOf(dataDir, id);
  const text = `${generation}.${index}\n`;
  if (textIn(file) === text || newerNote(dataDir, id, { generation, index }) !== null) return;
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeFile(file, text, { flush: true });
  await syncFolder(dirname(file));
}

export const forgetPromotion = (dataDir: string, id: string): Promise<void> => rm(fileOf(dataDir, id), { force: true });

/** Receipts for promotions that are newer than the view knows. It reads synchronously, because the first report after a recovery must have them. */
export const lostPromotions = (dataDir: string, orders: ReadonlyMap<string, VolumeOrder>): Record<string, { promoted: Epoch }> =>
  Object.fromEntries(
    [...orders].flatMap(([id, { wanted, holders }]) => {
      const promoted = wanted === "kept" && holders?.reclaims === true ? newerNote(dataDir, id, holders.promoted) : null;
      return promoted === null ? [] : [[volumesInView.key(id), { promoted }]];
    }),
  );

/** For the agent's report. Those outside its view come first: the cluster does not know that this node has them. */
export function notedPromotions(
  dataDir: string,
  orders: ReadonlyMap<string, VolumeOrder>,
): readonly (Epoch & { volume: string })[] {
  const folder = dirname(fileOf(dataDir, "any.0.any"));
  const ids = (existsSync(folder) ? readdirSync(folder) : []).flatMap((name) =>
    name.endsWith(suffix) ? name.slice(0, -suffix.length) : [],
  );
  return ids
    .toSorted((a, b) => Number(orders.has(a)) - Number(orders.has(b)) || (a < b ? -1 : 1))
    .slice(0, reportedMax)
    .flatMap((volume) => {
      const epoch = newerNote(dataDir, volume, null);
      return epoch === null ? [] : { volume, ...epoch };
    });
}
