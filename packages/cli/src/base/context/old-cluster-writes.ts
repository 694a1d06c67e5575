/**
 * People upgrade the command before the cluster. Members below the floor may drop a field that they do not know, and so give a person the whole
 * cluster, restore a whole volume for one path, or start a renamed service empty. So the command changes nothing in such a cluster.
 */
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, type Api } from "./api.ts";
import { exit, Failure } from "../terminal/failure.ts";

/** The first words of the commands that mend, back up and upgrade an old cluster. Settings are the same in every release. */
const preparingGroups = new Set(["cluster", "node", "backup", "fence", "operation", "setting"]);
const askMs = 2_000;

/** Asks for the cluster's level before the first request that is no GET. */
export function withoutWritesToOldCluster(api: Api, [group = ""]: readonly string[]): Api {
  if (preparingGroups.has(group)) return api;
  let isOld: Promise<boolean> | undefined;
  return {
    ...api,
    async call(method, path, options) {
      if (method === "GET" || !(await (isOld ??= isOldCluster(api)))) return api.call(method, path, options);
      const hint = "upgrade it: aether cluster upgrade; until then, use the command of its own release";
      throw new Failure(exit.rejected, "the cluster is too old for this command; nothing was changed", hint, "feature_level");
    },
  };
}

/** The oldest lack the route. After any other failure the request goes out, because some need no leader, and each explains its own fault. */
async function isOldCluster(api: Api): Promise<boolean> {
  try {
    return isBelowFloor((await clientOf(api).cluster.level({ timeoutMs: askMs })).featureLevel);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return error.reason === "not_found" && error.message.startsWith("there is nothing at ");
  }
}
