/** Every part of the bench, in the order in which they run, whatever the order they were asked in. */
import { measureAgents } from "./agents/measure.ts";
import { measureAuctions } from "./auctions/measure.ts";
import { measureBackup } from "./backup.ts";
import { measureBringBack } from "./bring-back.ts";
import { step } from "./agents/meters.ts";
import { measureArchive } from "./bundles/archive.ts";
import { measurePulls } from "./bundles/pulls.ts";
import { measureClouds } from "./clouds.ts";
import { measureCompose } from "./compose/waits.ts";
import { measureDashboard } from "./dashboard/measure.ts";
import { measureIdleEntrances } from "./deploy/idle-entrance.ts";
import { measureDeploy } from "./deploy/measure.ts";
import { measureFailover } from "./failover.ts";
import { measureFairness } from "./fairness/measure.ts";
import { measureFencing } from "./fencing/measure.ts";
import { measureGrowth } from "./growth.ts";
import { measureGuards } from "./guards.ts";
import { measureOperator } from "./kubernetes/measure.ts";
import { measureLists } from "./lists.ts";
import { measureMachineBackups } from "./machine-backups/measure.ts";
import { measureMachines } from "./machines/measure.ts";
import { measureRollouts } from "./rollouts/measure.ts";
import { measureMemory } from "./memory.ts";
import { measureMigration } from "./migration/measure.ts";
import { measureVolumeMigration } from "./migration/volume.ts";
import { measureAddresses } from "./names/addresses.ts";
import { measureNames } from "./names/measure.ts";
import { measureNetwork } from "./network/measure.ts";
import { measureNomad } from "./nomad/measure.ts";
import { measureCommits, measureReads } from "./points.ts";
import { measurePostgres } from "./postgres/measure.ts";
import { measureReplay } from "./replay.ts";
import { measureRestart } from "./restart.ts";
import type { PartName, Results } from "./results.ts";
import { measureSecrets } from "./secrets/measure.ts";
import { measureScaling } from "./scaling/measure.ts";
import { measureSites } from "./sites/measure.ts";
import { measureArchives } from "./small-files/archives.ts";
import { measureManyFiles } from "./small-files/volume.ts";
import { measureSnapshot } from "./snapshot.ts";
import type { Scene, Stage } from "./stage.ts";
import { measureStartup } from "./startup/measure.ts";
import { measureTelemetry } from "./telemetry/measure.ts";
import { measureVolumes } from "./volumes/measure.ts";
import {
  measureDeploymentWaits,
  measureHostWaits,
  measureLocalWaits,
  measureProcessWaits,
  measureUpgradeWaits,
} from "./waits/measure.ts";

export interface Part<P extends PartName = PartName> {
  readonly name: P;
  readonly about: string;
  /** On two quiet cores, scenes included that no earlier part has set up; measured. */
  readonly minutes: number;
  readonly quickMinutes: number;
  readonly scene: Scene | null;
  /** Another part that is measured whenever this one is. */
  readonly brings?: PartName;
  /** It measures this checkout's build beside those of `--build`. Other parts measure those in its place. */
  readonly addsOwnBuild?: true;
  readonly measure: (stage: Stage) => Promise<Results[P]>;
}

const part = <P extends PartName>(p: Part<P>): Part => p;

/** A word names one part, or all that begin with it and a hyphen. */
export const isNamedBy = (word: string, name: string): boolean => name === word || name.startsWith(`${word}-`);

/** `memory` before `restart`: resident memory is of processes that have not been started again. */
export const parts: readonly Part[] = [
  part({
    name: "commits",
    about: "committed writes at several numbers in flight, beside etcd",
    minutes: 4,
    quickMinutes: 0.8,
    scene: "small",
    measure: measureCommits,
  }),
  part({
    name: "reads",
    about: "linearizable reads, packed by our client and one a message, beside etcd",
    minutes: 5,
    quickMinutes: 0.8,
    scene: "small",
    measure: measureReads,
  }),
  part({
    name: "failover",
    about: "SIGKILL of the leader until the first new commit, beside etcd",
    minutes: 3,
    quickMinutes: 0.6,
    scene: "small",
    measure: measureFailover,
  }),
  part({
    name: "lists",
    about: "the leader's longest stall while ten readers list 100,000 settings, beside etcd (needs curl and etcdctl)",
    minutes: 3,
    quickMinutes: 1,
    scene: null,
    measure: measureLists,
  }),
  part({
    name: "agents",
    about: "5,000 agents: joins, cost, views, a reconnect storm, beside plain websockets (needs 12,000 open files)",
    minutes: 6,
    quickMinutes: 0.9,
    scene: null,
    measure: measureAgents,
  }),
  part({
    name: "auctions",
    about: "placements a second with 3 to 5,000 nodes, and auctions by number of bidders (needs 12,000 open files)",
    minutes: 4,
    quickMinutes: 0.7,
    scene: null,
    measure: measureAuctions,
  }),
  part({
    name: "machines",
    about: "100 to 10,000 simulated machines from discovered to active",
    minutes: 6,
    quickMinutes: 0.5,
    scene: null,
    measure: measureMachines,
  }),
  part({
    name: "rollouts",
    about: "a new system on 500 to 50,000 simulated machines: what the control plane adds to a wave",
    minutes: 1.5,
    quickMinutes: 0.1,
    scene: null,
    measure: measureRollouts,
  }),
  part({
    name: "startup",
    about: "a process, a container and a virtual machine beside the same command by hand; an agent's memory (needs QEMU)",
    minutes: 4,
    quickMinutes: 2.5,
    scene: null,
    measure: measureStartup,
  }),
  part({
    name: "nomad",
    about:
      "three nodes beside Nomad: commands, idle cost, 100 replicas, a node's death (needs root, its peers and 8 GiB of memory)",
    minutes: 13,
    quickMinutes: 6,
    scene: null,
    measure: measureNomad,
  }),
  part({
    name: "waits-local",
    about: "a bootstrap of three local nodes",
    minutes: 1,
    quickMinutes: 0.5,
    scene: null,
    addsOwnBuild: true,
    measure: measureLocalWaits,
  }),
  part({
    name: "waits-deployments",
    about: "a first deployment and a rollback, until visitors get them (needs haproxy)",
    minutes: 5,
    quickMinutes: 2,
    scene: null,
    addsOwnBuild: true,
    measure: measureDeploymentWaits,
  }),
  part({
    name: "waits-process",
    about: "a command until its process runs, beside Nomad where that is installed (needs root)",
    minutes: 4,
    quickMinutes: 1.5,
    scene: null,
    addsOwnBuild: true,
    measure: measureProcessWaits,
  }),
  part({
    name: "waits-upgrade",
    about: "an upgrade of three local nodes (needs haproxy)",
    minutes: 10,
    quickMinutes: 4,
    scene: null,
    addsOwnBuild: true,
    measure: measureUpgradeWaits,
  }),
  part({
    name: "waits-hosts",
    about: "a bootstrap of three machines over ssh (needs root and npm run test:tools)",
    minutes: 6,
    quickMinutes: 2.5,
    scene: null,
    addsOwnBuild: true,
    measure: measureHostWaits,
  }),
  part({
    name: "compose",
    about: "a Compose project's start and update, beside Compose and Swarm (needs root and npm run test:tools)",
    minutes: 8,
    quickMinutes: 5,
    scene: null,
    addsOwnBuild: true,
    measure: measureCompose,
  }),
  part({
    name: "fairness",
    about: "a client's writes, and a failover, during another client's declarations, lists and searches",
    minutes: 10,
    quickMinutes: 4,
    scene: null,
    addsOwnBuild: true,
    measure: measureFairness,
  }),
  part({
    name: "secrets",
    about: "the start of a workload with ten secrets, beside one with none",
    minutes: 0.7,
    quickMinutes: 0.3,
    scene: null,
    measure: measureSecrets,
  }),
  part({
    name: "sites",
    about: "a hub with 500 to 2,000 simulated sites: its cost, and the time until a change is listed",
    minutes: 5,
    quickMinutes: 1,
    scene: null,
    measure: measureSites,
  }),
  part({
    name: "operator",
    about: "the operator for Kubernetes: latencies, 1,000 objects, memory, idle writes (needs npm run test:tools)",
    minutes: 5.5,
    quickMinutes: 2.5,
    scene: null,
    measure: measureOperator,
  }),
  part({
    name: "telemetry",
    about: "fifteen days of 5,000 nodes' samples: a member's memory and disk (needs 500 MiB of disk)",
    minutes: 3,
    quickMinutes: 0.2,
    scene: null,
    measure: measureTelemetry,
  }),
  part({
    name: "fencing",
    about: "a node's death until its 1, 50 or 500 workloads serve elsewhere, by power-off and by lease",
    minutes: 6.5,
    quickMinutes: 2,
    scene: null,
    measure: measureFencing,
  }),
  part({
    name: "postgres",
    about: "the pause in writes when PostgreSQL's primary moves or its node dies (needs root, Patroni, pgBackRest and etcd)",
    minutes: 5,
    quickMinutes: 2.5,
    scene: null,
    measure: measurePostgres,
  }),
  part({
    name: "names",
    about: "DNS answers a second and p99 beside dnsmasq; a death until the new answer (needs dnsmasq, dnsperf and dig)",
    minutes: 1.7,
    quickMinutes: 0.5,
    scene: null,
    measure: measureNames,
  }),
  part({
    name: "addresses",
    about:
      "requests to a service's lasting address, by the kernel and by the relay, beside direct ones (needs root, nft, nginx and wrk)",
    minutes: 1.6,
    quickMinutes: 0.4,
    scene: null,
    measure: measureAddresses,
  }),
  part({
    name: "network",
    about:
      "the private network beside a veth and WireGuard by hand, and what it adds to starts (needs root, wrk and npm run test:tools)",
    minutes: 3.5,
    quickMinutes: 1.5,
    scene: null,
    measure: measureNetwork,
  }),
  part({
    name: "volumes",
    about: "backup and restore of a volume of 1 GiB, beside restic by hand (needs restic, and 6 GiB of disk)",
    minutes: 2,
    quickMinutes: 0.4,
    scene: null,
    measure: measureVolumes,
  }),
  part({
    name: "vmbackup",
    about: "a running machine's backup after 100 MiB of changes, on a disk of 1 GiB and one of 50 (needs QEMU and restic)",
    minutes: 2,
    quickMinutes: 0.5,
    scene: null,
    measure: measureMachineBackups,
  }),
  part({
    name: "migration",
    about: "a running machine with 1 GiB of memory and 2 GiB of disk, beside QMP by hand (needs QEMU, openssl and 8 GiB of disk)",
    minutes: 5,
    quickMinutes: 1,
    scene: null,
    measure: measureMigration,
  }),
  part({
    name: "volumecopy",
    about: "a volume with 1 GiB of files to another node, beside rsync over ssh (needs root, rsync, sshd and 3 GiB of disk)",
    minutes: 1.8,
    quickMinutes: 0.6,
    scene: null,
    measure: measureVolumeMigration,
  }),
  part({
    name: "manyfiles",
    about:
      "volumes of 50,000 and 500,000 small files to another node, beside rsync over ssh (needs root, rsync, sshd, 12 GiB of disk)",
    minutes: 13,
    quickMinutes: 0.6,
    scene: null,
    measure: measureManyFiles,
  }),
  part({
    name: "archives",
    about: "folders of 2,500 and 25,000 small files packed, shipped and unpacked, beside tar (needs root and sshd)",
    minutes: 1.5,
    quickMinutes: 0.4,
    scene: null,
    measure: measureArchives,
  }),
  part({
    name: "bundles",
    about: "a role bundle of 3 GiB beside tar, zstd and sha256sum; 300 agents pull 24 MiB (needs zstd, GNU time, 12 GiB of disk)",
    minutes: 17,
    quickMinutes: 1.5,
    scene: null,
    measure: async (stage) => ({ archive: await step("the archive", measureArchive(stage)), pulls: await measurePulls(stage) }),
  }),
  part({
    name: "entrance",
    about: "the CPU of an entrance that nobody visits, with 300 routes and with none (needs haproxy)",
    minutes: 4,
    quickMinutes: 2.5,
    scene: null,
    addsOwnBuild: true,
    measure: measureIdleEntrances,
  }),
  part({
    name: "deploy",
    about: "100 releases under load, a 5 % split, an entrance beside HAProxy alone; then scaling (needs haproxy and wrk)",
    minutes: 2.5,
    quickMinutes: 0.7,
    scene: null,
    brings: "scaling",
    measure: measureDeploy,
  }),
  part({
    name: "scaling",
    about: "seconds until scaling reacts to a step of load, and idle and lacking capacity on public traces",
    minutes: 1.5,
    quickMinutes: 0.8,
    scene: null,
    measure: measureScaling,
  }),
  part({
    name: "dashboard",
    about: "the dashboard's first view, its frames with 5,000 changing nodes, and its bytes (needs chromium)",
    minutes: 1.3,
    quickMinutes: 0.5,
    scene: null,
    measure: measureDashboard,
  }),
  part({
    name: "memory",
    about: "resident memory with 1,000,000 events behind, beside etcd (fills both clusters)",
    minutes: 7,
    quickMinutes: 0.4,
    scene: "deep",
    measure: measureMemory,
  }),
  part({
    name: "restart",
    about: "a member's way back with 1,000,000 entries behind it, beside etcd (the clusters of memory)",
    minutes: 2,
    quickMinutes: 0.4,
    scene: "deep",
    measure: measureRestart,
  }),
  part({
    name: "growth",
    about: "writes with up to 5,000,000 entries and 1,000,000 rows behind (fills a cluster of our own)",
    minutes: 13,
    quickMinutes: 0.6,
    scene: "wide",
    measure: measureGrowth,
  }),
  part({
    name: "snapshot",
    about: "writes while a lagging member is sent 1,000,000 rows (the cluster of growth)",
    minutes: 2,
    quickMinutes: 0.7,
    scene: "wide",
    measure: measureSnapshot,
  }),
  part({
    name: "replay",
    about: "events replayed by one core, without a cluster",
    minutes: 1.5,
    quickMinutes: 0.3,
    scene: null,
    measure: measureReplay,
  }),
  part({
    name: "backup",
    about: "backups beside git on the same files, and commits while one is made",
    minutes: 9,
    quickMinutes: 1,
    scene: null,
    measure: measureBackup,
  }),
  part({
    name: "restore",
    about: "a backup brought into an empty cluster, beside etcd's snapshot",
    minutes: 3,
    quickMinutes: 0.7,
    scene: null,
    measure: measureBringBack,
  }),
  part({
    name: "clouds",
    about: "machines made at the clouds' fakes, each call taking 100 ms, and looks at 1,000 of them",
    minutes: 3,
    quickMinutes: 1,
    scene: null,
    measure: measureClouds,
  }),
  part({
    name: "guards",
    about: "fails when a decision that the speed stands on is lost",
    minutes: 6,
    quickMinutes: 1.5,
    scene: null,
    measure: measureGuards,
  }),
];
