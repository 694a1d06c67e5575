import { agents } from "../../cluster/agent/state.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { usesRepository, volumeJobs } from "./state.ts";

/** A node may have a repository's secrets only while it has a job there. */
export const volumeJobGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    world.by(volumeJobs, "view", agent).flatMap(({ row: { order, task, tenant } }) => {
      const isOwn = usesRepository(task) && order?.incarnation === world.get(agents, agent)?.row.incarnation;
      return isOwn ? repositorySecretsOf(order?.policy, tenant) : [];
    }),
  usersOf: (world, path) =>
    world
      .by(workloads, "backupSecret", path)
      .flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : `the backups of workload ${id}`)),
};
