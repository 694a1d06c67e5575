/**
 * A backup's key in an application's folder is kept from its writers only while the backup names it (secrets.ts). The key may open the
 * backups of others too, so somebody with a scope may not end that use.
 */
import { isPreview, services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import { isForward } from "../../delivery/deployment/transitions.ts";
import type { AccessScope } from "../../identity/scope/patterns.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { scopedNamesIn } from "../../workloads/names/names.ts";
import { grantsSecret, isInOwnFolder } from "../../workloads/scope/ownership.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";

/** Each service keeps its own keys, because the deployment of another that takes them over may fail. */
export function freedKeyRefusal(before: World, after: World, scope: AccessScope, application: string): Rejection | null {
  for (const { id, name } of scopedNamesIn(before, application)) {
    const kept = listKeys(after, id);
    const freed = listKeys(before, id).find(
      (path) => !kept.includes(path) && isInOwnFolder(scope, path) && !grantsSecret(scope, path),
    );
    if (freed === undefined) continue;
    return reject(
      "forbidden",
      `your access does not let ${application}/${name} lose its backup, because you could then read its key ${freed}`,
      "an operator of the whole cluster can do this, or move the backup's keys out of the application's folder",
    );
  }
  return null;
}

const listKeys = (world: World, id: string): readonly string[] => repositorySecretsOf(findLastingSpec(world, id)?.backup, null);

/** What a service or job has once all that is under way has ended. Nothing is left of a preview. */
function findLastingSpec(world: World, id: string): WorkloadSpec | null | undefined {
  const service = world.get(services, id)?.row;
  if (service === undefined) {
    const job = world.get(workloads, id)?.row;
    return job === undefined || isRemoved(job.wanted) ? undefined : (job.staged ?? job).spec;
  }
  if (service.removing || isPreview(world, id)) return undefined;
  const candidate = deploymentsOf(world, id, "open").find(({ row }) => isForward(row.state))?.row.release;
  return (service.restored ?? candidate ?? service.stable)?.spec;
}
