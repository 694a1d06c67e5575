import { backupBucketOf } from "@aether/core/internal/cluster/backup-job/remote";
import { ClusterConfigured, ClusterInitialised, FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { levelFor } from "@aether/core/internal/kernel/features";
import { clusterId, RulesBench } from "@aether/core/internal/testing/rules-bench";
import type { EventStore } from "@aether/store/internal/types";
import { expect, it } from "vitest";
import type { ChangingBackups } from "./backup/changing-service.ts";
import { followConfiguration } from "./following.ts";
import type { Daemon } from "./module-contract.ts";
import { ManualStore } from "./runner/testing/manual-store.ts";

it("backups move into the volumes' bucket when an upgrade is finalized, and leave it for a git remote", () => {
  const { world } = new RulesBench();
  const level = levelFor("backupsInBucket");
  const configuration = { volume_backup: { repository: "s3:https://s3.example.com/backups/" } };
  const cluster = { clusterId, size: 1, provider: "local", nextMember: 2, configuration } as const;
  world.apply([ClusterInitialised.of("home", { ...cluster, featureLevel: level - 1 })]);
  const store = new ManualStore(world, () => undefined);
  const settings = { settings: {}, take: () => undefined, onChange: () => () => undefined };
  const restartedWith: (string | undefined)[] = [];
  const backups = { restart: () => void restartedWith.push(backupBucketOf(world)?.url) };
  const daemon = { configuration: { cluster: { name: "home" } }, settings };
  followConfiguration(daemon as unknown as Daemon, store as unknown as EventStore, backups as ChangingBackups);

  const withRemote = { ...configuration, backup: { remote: "/mnt/backup.git" } };
  store.announce(["cluster/home"]);
  world.apply([FeatureLevelRaised.of("home", { from: level - 1, level })]);
  store.announce(["cluster/home"]);
  world.apply([ClusterConfigured.of("home", { configuration: withRemote })]);
  store.announce(["cluster/home"]);
  expect(restartedWith).toEqual(["s3:https://s3.example.com/backups/cluster.home", undefined]);
});
