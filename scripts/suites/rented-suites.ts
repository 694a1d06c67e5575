/** The last of table.ts, which CI does not reach: further stories on rented servers. */
import { cloudJourney, domains, type Suite } from "./suite.ts";

export const rentedSuites: readonly Suite[] = [
  {
    name: "rented-network",
    about: "rented servers of 0.6.0 are upgraded and turn the private network on, without a lost request",
    // Beside other clusters an agent on trial starts so late that it is rightly taken back.
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/rented-network.process.test.ts"],
    covers: [...domains("network"), "packages/cli/src/journey/testing/rented", "fixtures/applications/notes"],
  },
  {
    name: "rented-upgrade",
    about: "rented servers of the previous release are upgraded under a visitor, once quiet and once with all cores busy",
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/rented-upgrade.process.test.ts"],
    covers: [
      ...["core", "node", "cli"].map((name) => `packages/${name}/src/cluster/upgrade`),
      "packages/core/src/maintenance/agent-upgrade",
      "packages/node/src/agent",
      "fixtures/releases",
    ],
  },
  {
    name: "failover",
    about: "a database leaves a rented server that is cut off, frozen or dead, by itself",
    // Beside other clusters a healthy node may lose its lease.
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/failover.process.test.ts"],
    covers: domains("fencing", "storage"),
  },
  {
    name: "rented-compose",
    about:
      "three Compose projects under podman and under Docker, through an update, a reboot and a restore; and releases from git",
    // It runs two clusters at once, and each starts ten containers.
    cost: "alone",
    image: "rented",
    process: [
      "packages/cli/src/journey/rented-compose.process.test.ts",
      "packages/cli/src/journey/rented-compose-git.process.test.ts",
    ],
    covers: [
      "packages/cli/src/delivery/compose",
      "packages/node/src/delivery/compose",
      "packages/node/src/sources/git/compose",
      "packages/cli/src/journey/testing/rented",
      "packages/node/src/agent/workloads/runtime/container",
      ...["images", "wordpress", "gallery", "wiki"].map((name) => `fixtures/applications/${name}`),
    ],
  },
  {
    name: "compose-behaviour",
    about: "what a program sees in small Compose projects, under Compose itself and under Aether with podman and with Docker",
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/compose-behaviour.process.test.ts"],
    covers: [
      "packages/node/src/delivery/compose",
      "packages/cli/src/journey/testing/probe",
      "packages/node/src/agent/workloads/runtime/container",
      "packages/node/src/agent/delivery/dns/proxy",
      "fixtures/applications/probe",
    ],
  },
  {
    name: "rented-postgres",
    about: "the template postgres on three hosts, through partitions: no acknowledged row is lost, and the old primary returns",
    cost: "alone",
    process: ["packages/cli/src/delivery/templates/postgres-on-hosts.process.test.ts"],
    covers: [
      "packages/cli/templates/postgres",
      "packages/cli/src/delivery/templates/testing",
      "packages/node/src/agent/delivery/addresses",
    ],
  },
  {
    name: "templates-debian-13",
    about: "the templates etcd, postgres and wordpress on three hosts with Debian 13",
    when: "by-hand",
    cost: "alone",
    process: ["packages/cli/src/delivery/templates/debian-13.process.test.ts"],
    covers: ["packages/cli/templates"],
  },
  {
    name: "cloud-machines",
    about:
      "the cloud journey at the three other fakes, the operator's guide, npm run smoke and npm run fake-cloud, all on real machines",
    when: "by-hand",
    cost: "alone",
    image: "cloud",
    process: [
      "packages/cli/src/journey/clouds",
      "packages/cli/src/guide.process.test.ts",
      "packages/cli/src/testing/fake-cloud.process.test.ts",
      "packages/cloud/src/hetzner/server-setup.process.test.ts",
      "packages/cloud/src/testing/hosts/clouds",
    ],
    covers: [...cloudJourney, "fixtures/guide"],
  },
  {
    name: "rebuild",
    about: "a cluster that is lost whole is rebuilt from its backups, on another host and at another vendor",
    cost: "alone",
    image: "rented",
    process: ["hosts", "cloud"].map((place) => `packages/cli/src/journey/rebuild-${place}.process.test.ts`),
    covers: ["packages/cli/src/cluster/bootstrap", "packages/cli/src/cluster/backup", "packages/core/src/cluster/backup-format"],
  },
  {
    name: "rented-losses",
    about: "rented servers go through the production checklist, and lose the laptop, a server and everything",
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/rented-losses.process.test.ts"],
    covers: ["attach", "dead-node", "rebuild", "recovery-file"].map((name) => `packages/cli/src/cluster/${name}`),
  },
  {
    name: "rented-rows",
    about: "PostgreSQL keeps its rows through its own backup policy, a new password, a restore, a dead server and a rebuild",
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/rented-rows.process.test.ts"],
    covers: [...domains("storage"), "packages/core/src/workloads/secret", "packages/cli/src/cluster/rebuild"],
  },
  {
    name: "way-home",
    about: "only the printed first remedies are followed from bad states, on own hosts and in a cloud",
    cost: "alone",
    image: "rented",
    process: ["hosts", "cloud"].map((place) => `packages/cli/src/journey/way-home-${place}.process.test.ts`),
    covers: ["packages/core/src/cluster/member", "packages/core/src/monitoring/health", "packages/cli/src/cluster/dead-node"],
  },
  {
    name: "walk-hosts",
    about: "the operator's walk on hosts with podman and Docker",
    when: "by-hand",
    cost: "alone",
    image: "rented",
    process: ["packages/cli/src/journey/walk-hosts.process.test.ts"],
    covers: [...domains("storage", "delivery"), "packages/cli/src/journey/testing/walk", "fixtures/applications/ledger"],
  },
  {
    name: "why",
    about: "forty planted faults, from a typo to a broken tunnel, and the first answer of aether why to each",
    image: "rented",
    cost: "core",
    process: ["packages/cli/src/monitoring/why"],
    covers: ["core", "node", "cli"].map((name) => `packages/${name}/src/monitoring/why`),
  },
];
