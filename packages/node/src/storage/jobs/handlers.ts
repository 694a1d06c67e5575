/** The handler of the route that needs the member's secrets. */
import { volumeBackupRoutes } from "@aether/core/internal/storage/backup/routes";
import { backendOf } from "@aether/core/internal/workloads/spec/backup";
import { defaultPolicyOf } from "@aether/core/internal/workloads/spec/default-backup";
import { readPoint, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { readBucketKey } from "../../workloads/secrets/bucket-keys.ts";
import type { MemberSecrets } from "../../workloads/secrets/service.ts";

interface Deps extends OperationDeps {
  readonly secrets: MemberSecrets;
}

export const volumeBackupHandlers: readonly Handler<Deps>[] = [
  handle(volumeBackupRoutes.routes.checkBucket, async (deps) => {
    const at = await readPoint(deps, "linearizable");
    if (typeof at !== "number") return at;
    const untried = { checkedBy: null, fault: null };
    const repository = defaultPolicyOf(deps.store.world)?.repository;
    if (repository === undefined || backendOf(repository) !== "s3") return untried;
    const accessKey = await readBucketKey(deps.secrets, repository.accessKey).catch(() => undefined);
    const secretKey = await readBucketKey(deps.secrets, repository.secretKey).catch(() => undefined);
    // The keys may be files that only the agents' nodes have.
    if (accessKey === undefined || secretKey === undefined) return untried;
    const { checkBucket } = await import("./bucket-check.ts");
    const { location, region } = repository;
    return { checkedBy: deps.node, fault: await checkBucket({ location, region, accessKey, secretKey }) };
  }),
];
