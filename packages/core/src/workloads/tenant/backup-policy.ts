/** Who may declare which backup policy. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../placement/state.ts";
import { execRefusal } from "./policy.ts";
import { backupPolicyOf } from "../spec/default-backup.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";

/** The agent reaches the repository from the node's own network and unpacks it with its own rights, so no tenant chooses it. */
export function backupPolicyRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const { backup } = spec;
  if (backup === undefined) return null;
  const isScheduled = (backup.schedule ?? backup.drillSchedule) !== undefined;
  if (isScheduled && backupPolicyOf(world, spec)?.repository === undefined)
    return reject(
      "invalid",
      `workload ${id}: the schedule in [backup] needs a repository, and the cluster has none`,
      'add one, such as repository = "/mnt/backups/web", or add [volume_backup] to the cluster file',
    );
  if (tenantOf(actor) === undefined) return null;
  // A hook is a shell, also in an instance that still runs what an operator has declared.
  const live =
    (backup.before ?? backup.after) ? world.by(placements, "workload", id).filter(({ row }) => row.ended === null) : [];
  const [shell = null] = live.flatMap(({ row }) => execRefusal(world, actor, row) ?? []);
  if (shell !== null || backup.repository === undefined) return shell;
  return isSameJson(backup.repository, world.get(workloads, id)?.row.spec.backup?.repository)
    ? null
    : reject(
        "forbidden",
        "a tenant's people may not choose the repository or its keys",
        "ask an operator of the cluster to run this file",
      );
}
