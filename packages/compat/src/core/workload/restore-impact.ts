import * as current from "@aether/core/internal/workloads/workload/restore-impact";
import { asWorld } from "../parameters.ts";

export * from "@aether/core/internal/workloads/workload/restore-impact";

const emptyWorld = asWorld({ get: () => undefined, all: () => [], count: () => 0 });

/** The caller gives no world, so each used volume of the plan counts as missing. */
export const missingVolumes = (things: Parameters<typeof current.missingVolumes>[1]): readonly string[] =>
  current.missingVolumes(emptyWorld, things);
