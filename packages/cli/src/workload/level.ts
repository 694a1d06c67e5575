import { apiPaths } from "@aether/core/api/client-paths";
import { level6Keys } from "@aether/core/workload-spec/level6";
import type { WorkloadSpec } from "@aether/core/workload-spec/spec";
import type { Api, MemberAnswer } from "../context/api.ts";
import { orNull } from "../placement/read.ts";
import { exit, Failure } from "../shell/failure.ts";

/** A leader of this release refuses such a spec itself. An older one would drop the keys that it does not know, and run the rest. */
export async function expectLevel(api: Api, spec: WorkloadSpec): Promise<void> {
  const keys = level6Keys(spec);
  const member = keys.length === 0 ? null : await orNull(api.call<MemberAnswer>("GET", apiPaths.health.member));
  if (member === null || (member.featureLevel ?? 1) >= 6) return;
  const message = `${keys.join(" and ")} ${keys.length === 1 ? "needs" : "need"} feature level 6, and this cluster is below it`;
  throw new Failure(exit.rejected, message, "see: aether cluster upgrade --help", "feature_level");
}
