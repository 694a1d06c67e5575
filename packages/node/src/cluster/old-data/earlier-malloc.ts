import { compareVersions } from "@aether/core/internal/cluster/upgrade/versions";

/** Releases before 0.7.0 would pass the allocator's variables on to HAProxy, podman and all else that they start. */
export const leaksMallocVariables = (releaseId: string): boolean => compareVersions(releaseId, "0.7.0-0") < 0;
