/** A cluster of rows at level 9 whose volumes have backup policies. */
import { ConfigureCluster } from "../../cluster/cluster/commands.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import type { Command } from "../../kernel/command.ts";
import { resolveBackupPolicy } from "../../storage/backup/target.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { workloadText } from "./apply-bench.ts";
import type { Texts } from "./files.ts";
import { StakesBench, volumeText } from "./stakes-bench.ts";

export const ownRepository = 'repository = "/own"\npassword = "${secrets:own/password}"\n';

/** The workload db, with these lines in its `[backup]`. */
export const databaseWith = (keys: string): Texts => ({ "db.toml": workloadText(`${volumeText()}[backup]\n${keys}`) });

export class BackupBench extends StakesBench {
  /** `keys`: those of `[volume_backup]` besides its repository. Without them the cluster has no policy. */
  constructor(keys?: object, level = 9) {
    super(level);
    if (keys !== undefined) this.must(this.configuration(keys));
  }

  configuration(keys: object): Command {
    const { id, row } = theCluster(this.world)!;
    const section = { repository: "/default", password: "${secrets:backup/password}", ...keys };
    const configuration = { cluster: { name: id }, cloud: { provider: row.provider }, volume_backup: section };
    return ConfigureCluster.of(id, { configuration, replaces: row.configurationIndex ?? 0 });
  }

  policy(volume = "db.0.data"): BackupPolicy {
    return resolveBackupPolicy(this.world, volume);
  }
}
