/** The keys that bound what a cluster keeps on its disks. Members read them from the cluster's row, and never from their own file. */

export interface RetentionKeys {
  readonly age?: string;
  readonly max_size?: string;
}

/** As the file and the log have them. */
export interface DiskSections {
  readonly history?: RetentionKeys & { readonly keep?: unknown };
  readonly builds?: RetentionKeys;
  readonly volumes?: { readonly protect_disk?: boolean };
}

export const retentionDefaults = {
  history: { age: "90d", max_size: "512MiB" },
  builds: { age: "30d", max_size: "5GiB" },
} as const;

/** The argument is a configuration as `redactConfiguration` writes it. */
export const diskSectionsIn = (configuration: unknown): DiskSections => configuration ?? {};
