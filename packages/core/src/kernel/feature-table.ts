/**
 * Every feature that a member or agent of the previous release lacks (docs/internals/cluster.md). features.ts answers
 * questions about them. Agents load this file, so it imports nothing.
 */

export interface FeatureDeclaration {
  /** The feature level that the cluster needs. It never changes after a release. */
  readonly level: number;
  /** The agent that takes part needs that level too. */
  readonly agents?: true;
  /** In the plural, for the upgrade guide and the refusal. */
  readonly title: string;
}

export const featureTable = {
  oneBackupPolicy: { level: 9, title: "backup policies that are merged key by key" },
  scopeQuotas: { level: 9, title: "quotas of cores, memory and disk in a grant" },
  noNewPrivileges: { level: 9, agents: true, title: "containers that gain no new privileges" },
  browserSignOut: { level: 9, title: "sign-outs that end all sessions of a browser" },
  wholeSetLabels: { level: 9, agents: true, title: "parts of an application's backup that name all volumes of nodes" },
  volumeTimelines: { level: 9, agents: true, title: "restores as steps of a volume's timeline" },
  allSecretsWithData: { level: 9, title: "secrets that follow a Compose project again after a restore" },
  mergedComposeFiles: { level: 9, title: "records of the Compose override files that a git source reads" },
  guardedVolumes: { level: 9, agents: true, title: "volumes that keep their mounts, paths and owners" },
  volumeLimits: { level: 9, agents: true, title: "sizes of folder volumes that are limits, and grow without a restart" },
  dataDisks: { level: 9, title: "hosts with a `data_disk`" },
  keptRootDisks: { level: 9, agents: true, title: "root disks of machines and files of containers that outlast a restart" },
  processUsers: { level: 9, agents: true, title: "a user for each application's processes" },
  requiredVolumes: { level: 9, agents: true, title: "checks of an image's volumes before a container is replaced" },
  ownRepositories: { level: 9, agents: true, title: "a backup repository and key for each application" },
  upkeepRounds: { level: 9, agents: true, title: "checks and prunes that the volumes of a repository share" },
  snapshotsBesideChecks: { level: 9, agents: true, title: "snapshots during a check of the backups" },
  capturesInPasses: { level: 9, agents: true, title: "backups of folders that pause only for the last changes" },
  requiredUndo: { level: 9, agents: true, title: "restores that require their undo" },
  backupsInBucket: { level: 9, title: "the cluster's backups in the bucket of `[volume_backup]`" },
  sharedMounts: { level: 9, title: "mounted folders that all nodes share" },
  commandSecrets: { level: 9, agents: true, title: "secrets in commands" },
  rewording: { level: 9, agents: true, title: "values that become secrets without a restart" },
  ownLiterals: { level: 9, title: "Compose services whose literals stay readable" },
  vlanNeeds: { level: 9, agents: true, title: "bids that depend on a tenant's VLAN" },
  cloudMetadata: { level: 9, agents: true, title: "workloads with `cloud_metadata`" },
  adminSources: { level: 9, agents: true, title: "limits of ssh and the API to some addresses" },
  projectValues: { level: 9, title: "values of a project that are secrets, and change with its releases" },
  wholePromotions: {
    level: 9,
    title: "failovers of all volumes of an instance or none, and warnings of too little room for them",
  },
  databases: { level: 9, agents: true, title: "databases that return to any second" },
  drainedVolumes: { level: 9, title: "drains that move volumes" },
  applicationCopies: { level: 9, title: "copies of an application with its data" },
  secretReads: { level: 9, title: "readings of a secret's value" },
  standby: { level: 9, agents: true, title: "standbys of databases" },
  cloudDisks: { level: 9, agents: true, title: "volumes on a cloud's disks" },
  machineLabels: { level: 9, agents: true, title: "labels for the zone, size and spot of a cloud's nodes" },
  fixedProxies: { level: 9, agents: true, title: "entrances whose kind of proxy does not depend on what is installed" },
  heldRequests: { level: 9, agents: true, title: "requests that the entrances hold while a service restarts" },
  nodeScaling: { level: 9, title: "pools whose nodes follow demand" },
  folderModes: { level: 9, agents: true, title: "volumes whose mode has setgid or sticky" },
  lostVolumes: { level: 9, title: "records of the volumes that a deleted machine has taken along" },
  emptyVolumes: { level: 9, agents: true, title: "empty volumes of images that tie no instance to a node" },
  failedPlacements: { level: 9, title: "rollbacks that record the failed instance" },
  causeTags: { level: 9, agents: true, title: "rollbacks, waits and failed jobs that record their cause" },
  volumeNames: { level: 9, agents: true, title: "names of volumes on nodes" },
  deletedHosts: { level: 9, agents: true, title: "backups that wait for no lock of a deleted machine" },
} as const satisfies Record<string, FeatureDeclaration>;
