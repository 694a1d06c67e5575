import { listBackedUpArtifacts } from "@aether/node/internal/workloads/artifacts/backed-up";
import type { Repository } from "@aether/store/internal/git/repository";

export * from "@aether/node/internal/workloads/artifacts/backed-up";

/** Sizes by digest. */
export const artifactsInBackups = async (repository: Repository, signal: AbortSignal): Promise<Map<string, number>> =>
  new Map((await listBackedUpArtifacts(repository, signal)).map(({ digest, bytes }) => [digest, bytes]));
