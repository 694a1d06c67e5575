import { releaseFile, type AetherSettings } from "@aether/core/internal/bundles/components/aether";
import type { Gatherer } from "./gatherer.ts";

export const gatherAether: Gatherer = async ({ aether }, context): Promise<AetherSettings | undefined> => {
  if (aether !== undefined) await context.addFile(releaseFile, context.launcher);
  return aether;
};
