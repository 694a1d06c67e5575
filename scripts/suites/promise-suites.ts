/** The suites of table.ts that follow `npm test`: they guard users' data, their applications, and what has been released. */
import { cloudJourney, type Suite } from "./suite.ts";

export const promiseSuites: readonly Suite[] = [
  {
    name: "failpoints",
    about: "no acknowledged write is lost when a daemon dies at any step of writing",
    when: "always",
    process: ["packages/node/src/daemon/failpoints.process.test.ts", "packages/store/src"],
    covers: ["packages/raft/src", "packages/store/src", "packages/node/src/daemon"],
  },
  {
    name: "singletons",
    about: "a singleton never runs twice",
    when: "always",
    process: ["packages/sim/src/chaos/workloads/singletons.process.test.ts"],
    covers: [
      "packages/core/src/cluster/agent-protocol",
      "packages/core/src/fencing/fence",
      "packages/node/src/cluster/agent-sessions",
      "packages/node/src/fencing/fence",
      "packages/node/src/agent/workloads/tasks",
      "packages/node/src/agent/fencing/deadman",
    ],
  },
  {
    name: "cloud-journey",
    about: "from a token to a site on bare machines at Hetzner's fake, through deleted machines, to an empty bill",
    when: "always",
    // Three machines that install their packages take both cores, and a deleted machine must be reported within a minute.
    cost: "alone",
    image: "cloud",
    short: 0.4,
    process: ["packages/cli/src/journey/clouds/hetzner.process.test.ts"],
    covers: cloudJourney,
  },
  {
    name: "walk",
    about: "three fixed episodes of the operator's walk: real commands against a model",
    when: "always",
    // It runs two clusters at once.
    cost: "alone",
    process: ["packages/cli/src/journey/walk.process.test.ts"],
    covers: ["packages/core/src", "packages/node/src", "packages/cli/src", "fixtures/applications/ledger"],
  },
  {
    name: "journey",
    about: "the reference application through releases, scaling, drains and deaths",
    short: 0.65,
    process: ["packages/cli/src/journey/journey.process.test.ts", "packages/cli/src/journey/copies.process.test.ts"],
    covers: [
      "packages/core/src",
      "packages/node/src",
      "packages/cli/src/journey",
      "packages/cli/src/delivery/deploy",
      "fixtures/applications",
    ],
  },
  {
    name: "rented-servers",
    about: "a Compose project on hosts with ufw, podman and Docker: no lost write, and no private port open to a stranger",
    image: "rented",
    short: 0.55,
    process: ["packages/cli/src/journey/rented-servers.process.test.ts"],
    covers: [
      "packages/core/src",
      "packages/node/src",
      "packages/cloud/src/hosts",
      "packages/cloud/src/testing/hosts",
      "packages/cli/src/cluster",
      "packages/cli/src/delivery/compose",
      "packages/node/src/delivery/compose",
      "packages/cli/src/journey/testing/rented",
      "fixtures/applications/notes",
    ],
  },
  {
    name: "upgrade",
    // Beside other clusters an agent on trial starts so late that it is rightly taken back. This also keeps other suites away from the
    // end of the journey, which is such a trial too.
    about: "a cluster of the previous release is upgraded, and the data of all releases is read",
    cost: "alone",
    process: ["packages/cli/src/cluster/upgrade/previous-release.process.test.ts", "packages/cli/src/testing/released"],
    covers: [
      "packages/core/src",
      "packages/raft/src",
      "packages/store/src",
      "packages/node/src",
      "packages/cli/src/cluster/upgrade",
      "packages/cli/src/testing/released",
      "fixtures/releases",
    ],
  },
];
