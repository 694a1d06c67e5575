import { levelFor, levelSupports, type Feature } from "@aether/core/internal/kernel/features";
import { exit, Failure } from "../terminal/failure.ts";
import { clientOf, type Api } from "./api.ts";

/** For fields of a request that an older member would ignore without a word. `level` is 6 or more. `used`: as people write them. */
export async function requireFeatureLevel(api: Api, level: number, ...used: readonly string[]): Promise<void> {
  if (used.length === 0) return;
  if ((await readFeatureLevel(api)) >= level) return;
  const message = `${used.join(" and ")} ${used.length === 1 ? "needs" : "need"} feature level ${level}, and this cluster is below it`;
  throw new Failure(exit.rejected, message, "see: aether cluster upgrade --help", "feature_level");
}

export const requireFeature = (api: Api, feature: Feature, ...used: readonly string[]): Promise<void> =>
  requireFeatureLevel(api, levelFor(feature), ...used);

/** Only for features of level 6 or later. */
export const clusterSupports = async (api: Api, feature: Feature): Promise<boolean> =>
  levelSupports(await readFeatureLevel(api), feature);

/** A member before 0.6.0 counts as level 5. */
export async function readFeatureLevel(api: Api): Promise<number> {
  const { featureLevel } = await clientOf(api)
    .cluster.level()
    .catch((error: unknown) => {
      // The route came with level 6.
      if (error instanceof Failure && error.reason === "not_found") return { featureLevel: 5 };
      throw error;
    });
  return featureLevel;
}
