import { describeUnsupported, levelSupports, type Feature, type FeatureUse } from "@aether/core/internal/kernel/features";
import { exit, Failure } from "../terminal/failure.ts";
import { clientOf, type Api } from "./api.ts";

/** For fields of a request that an older member would ignore without a word. */
export async function requireFeatures(api: Api, uses: readonly FeatureUse[]): Promise<void> {
  if (uses.length === 0) return;
  const message = describeUnsupported(await readFeatureLevel(api), uses);
  if (message !== undefined) throw new Failure(exit.rejected, message, "see: aether cluster upgrade --help", "feature_level");
}

/** The same for one feature. `used`: its keys or flags, as people write them. */
export function requireFeature(api: Api, feature: Feature, ...used: readonly string[]): Promise<void> {
  const uses = used.map((name) => ({ feature, name }));
  return requireFeatures(api, uses);
}

export const clusterSupports = async (api: Api, feature: Feature): Promise<boolean> =>
  levelSupports(await readFeatureLevel(api), feature);

export const readFeatureLevel = async (api: Api): Promise<number> => (await clientOf(api).cluster.level()).featureLevel;
