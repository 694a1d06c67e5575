/** The order of the test files: those that take long by waiting first, so that no worker is left with one of them at the end. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Vitest goes by their size where it knows no times, as on a fresh checkout; these are short to read and long to run. */
const long = [
  "journey/journey.process",
  "runtime/guest.process",
  "journey/tutorial.process",
  "src/database.process",
  "upgrade/upgrade.process",
  "testing/trial.process",
  "failpoints.process",
  "failing-disk.process",
  "from-backup.process",
  "cloud/lifecycle.process",
  "hosts.process",
  "on-hosts.process",
  "rotate-secret.process",
  "login.process",
  "secret/secrets.process",
  "volume/backups.process",
  "deploy/deploy.process",
  "agents.process",
  "box.process",
  "qemu.process",
  "workloads.process",
  "artifacts.process",
  "previous-release.process",
  "second-release.process",
  "third-release.process",
  "fourth-release.process",
  "pages.process",
  "recover.process",
  "cluster/cluster.process",
  "cloud/commands.process",
  "sim/src/soak/slice",
  "first-release.process",
  "singletons.process",
  "volume/volumes.process",
  "node-death.process",
  "fence/fence.process",
  "chaos/chaos.process",
  "large-restore.process",
  "drill.process",
  "years.process",
  "disasters.process",
  "store/src/git/consolidate",
  "backup-line.process",
  "cloud/kill.process",
  "first-release-cloud.process",
  "package/npm.process",
  "systemd.process",
  "released/data.process",
];

export class LongFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const place = ({ moduleId }: TestSpecification): number => {
      const at = long.findIndex((name) => moduleId.includes(`${name}.test.ts`));
      return at === -1 ? long.length : at;
    };
    return sorted.toSorted((a, b) => place(a) - place(b));
  }
}
