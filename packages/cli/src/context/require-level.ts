import { apiPaths } from "@aether/core/api/client-paths";
import { exit, Failure } from "../shell/failure.ts";
import type { Api, ClusterAnswer } from "./api.ts";

/** For a field of a request that an older member would ignore without a word. */
export async function requireLevel(api: Api, level: number, what: string): Promise<void> {
  const { featureLevel } = await api.call<ClusterAnswer>("GET", apiPaths.cluster.get).catch((error: unknown) => {
    // A tenant's people may not ask.
    if (error instanceof Failure && error.reason === "forbidden") return { featureLevel: level };
    throw error;
  });
  if (featureLevel < level)
    throw new Failure(
      exit.rejected,
      `${what} needs feature level ${level}, and this cluster is below it`,
      "see: aether cluster upgrade --help",
    );
}
