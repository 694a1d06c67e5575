/**
 * Until 0.8.0, a `[backup]` with a repository inherited nothing. Without a `keep_…` rule it kept every backup, and without a schedule no
 * nightly backup pushed out those made by hand. Such a policy is read as if it said `keep_all = true`, wherever it comes from: a row, a
 * backup of the cluster, or an older command. So an upgrade deletes none of its backups.
 */

interface StoredPolicy {
  readonly repository?: object;
  readonly schedule?: object;
  readonly keep: object;
  readonly keepAll?: boolean;
  readonly isUnscheduled?: true;
  readonly inheritsRetention?: true;
}

export function impliesKeepAll({ repository, schedule, keep, keepAll, isUnscheduled, inheritsRetention }: StoredPolicy): boolean {
  // No earlier release has stored one of these fields.
  if (keepAll !== undefined || isUnscheduled === true || inheritsRetention === true) return false;
  return repository !== undefined && (schedule === undefined || Object.keys(keep).length === 0);
}
