import { agents } from "../../cluster/agent/state.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { referencesIn } from "../../workloads/spec/secrets.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { repositoryTenantOf, usesRepository, volumeJobs } from "./state.ts";
import { defaultPolicyOf } from "../../workloads/spec/default-backup.ts";

/** A node may have the secrets of a repository and of its data only while it has a job there, and the key of a TPM only for a drill. */
export const volumeJobGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    world.by(volumeJobs, "view", agent).flatMap(({ row }) => {
      const { order, task, tenant } = row;
      const opensRepository = usesRepository(task) || order?.timeline !== undefined;
      const isOwn = opensRepository && order?.incarnation === world.get(agents, agent)?.row.incarnation;
      if (!isOwn) return [];
      const tpmKey = task.kind === "drill" ? order?.definition?.template.vm?.tpmKey : undefined;
      const others = [...referencesIn([tpmKey ?? ""], tenant), ...(order?.secrets ?? [])];
      return [...repositorySecretsOf(order?.policy, repositoryTenantOf(row)), ...others.map(({ path }) => path)];
    }),
  usersOf: (world, path) => [
    ...(repositorySecretsOf(defaultPolicyOf(world), null).includes(path) ? ["the default backup policy"] : []),
    ...world
      .by(workloads, "backupSecret", path)
      .flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : `the backups of workload ${id}`)),
  ],
};
