/** A cluster with `[volume_backup]`. Its members answer for secrets as real ones do. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf, theCluster } from "@aether/core/internal/cluster/cluster/state";
import { parseSecretReference } from "@aether/core/internal/config/references";
import { backupRepository } from "@aether/core/internal/storage/backup/repositories/noun";
import { jobsOf } from "@aether/core/internal/storage/job/state";
import type { VolumeJob } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { clusterId, memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import type { FetchSecrets } from "../../../agent/workloads/resources/fetch-secrets.ts";
import { Site } from "../../../delivery/deployments/testing/site.ts";
import { deriveSealingKey, seal } from "../../../workloads/secrets/seal.ts";
import { answerer } from "../../../workloads/secrets/serve.ts";
import { MemberSecrets } from "../../../workloads/secrets/service.ts";
import { caKeys } from "../../../workloads/secrets/testing/secret-market.ts";

/** Its service has the application's name, and it keeps the last two backups. */
export const applicationOf = (name: string, service = name): string => `name = "${name}"
backup = { keep_last = 2, keep_daily = 0, keep_weekly = 0, keep_monthly = 0, method = "live" }
[[services]]
name = "${service}"
command = ["run"]
cpu = 0.1
volumes = [{ name = "data", path = "data", size = "1GiB" }]
`;

export class ClusterStorage extends Site {
  readonly #answer = answerer({
    secrets: new MemberSecrets({
      node: "n1",
      store: this,
      caKeys: async () => [caKeys.now],
      provider: { secretsFolder: () => "/nonexistent", withCloudStore: async () => undefined },
    }),
    store: this,
    gateway: { barrier: async () => 1 },
    clusterId,
    clock: () => 0,
  });

  /** Its workloads run on a1. */
  constructor(level = 9) {
    super();
    this.upgrade(level);
    this.box("a2").silent = true;
  }

  upgrade(level: number): void {
    const from = featureLevelOf(this.world);
    if (from < level) this.apply([FeatureLevelRaised.of("home", { from, level })]);
    for (const node of ["a1", "a2"]) this.reportAgent(node, { level });
  }

  setSecret(path: string, value: string): void {
    this.must("SetSecret", path, { sealed: seal(deriveSealingKey(caKeys.now), path, Buffer.from(value)) });
  }

  async configure(keys: object): Promise<void> {
    const { id, row } = theCluster(this.world)!;
    const section = { password: "${secrets:backup/password}", schedule: "none", ...keys };
    const configuration = { cluster: { name: id }, cloud: { provider: row.provider }, volume_backup: section };
    await this.order("ConfigureCluster", id, { configuration, replaces: row.configurationIndex ?? 0 });
    await this.settle();
  }

  async settle(ms = 1_000): Promise<void> {
    await this.pass(ms);
    const wakeup = { changed: new Set<string>(), due: [], sweep: true };
    for (const command of backupRepository.controller!.reconcile(this.world, wakeup, this.clock.now()))
      this.try(command, memberOf("n1"));
    await this.pass();
  }

  async request(volume: string, task: object, actor = operator): Promise<VolumeJob> {
    this.must("RequestVolumeJob", volume, { task }, actor);
    await this.pass();
    return jobsOf(this.world, volume).at(-1)!;
  }

  /** Removes the only service of an application, and its volume. */
  async purge(service: string): Promise<void> {
    const volume = `${service}.0.data`;
    await this.order("RemoveService", service);
    await this.pass(20_000);
    await this.order("DeleteVolume", volume);
    const { node, index } = this.world.get(volumes, volume)!.row;
    this.receipt(node, "ReportVolume", volume, { deleted: index });
    await this.settle();
  }

  secretsFor(name: string): FetchSecrets {
    const certificate = {
      name,
      clusterId,
      digest: this.world.get(agents, name)?.row.key ?? "",
      publicKey: "",
      from: 0,
      until: 1,
    };
    return (references) =>
      this.#answer(
        certificate,
        references.flatMap((text) => parseSecretReference(text) ?? []),
      );
  }
}
