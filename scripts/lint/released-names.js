/**
 * The names that `no-one-letter-members` and `no-private-words` let pass, by file, each group with the reason why its names must stay.
 * The list is closed: an entry follows its declaration to another file, and goes when the declaration goes, but no new name is added.
 */
export const releasedNames = [
  {
    reason:
      "They are stored: in events, commands and rows of the log, in backups, or in records and cases that the repository keeps.",
    names: {
      "packages/cli/src/cluster/log/chain-proof.test.ts": ["v"],
      "packages/cli/src/workloads/workload/history-text.ts": ["v"],
      "packages/core/src/cluster/backup-job/events.ts": ["sound"],
      "packages/core/src/cluster/backup-job/state.ts": ["sound"],
      "packages/core/src/delivery/deployment/commands.ts": ["JudgeDeployment"],
      "packages/core/src/kernel/define.ts": ["v"],
      "packages/core/src/kernel/event.ts": ["v"],
      "packages/core/src/kernel/noun.ts": ["v"],
      "packages/core/src/monitoring/alert/commands.ts": ["JudgeAlerts"],
      "packages/core/src/monitoring/alert/state.ts": ["news"],
      "packages/core/src/workloads/auction/events.ts": ["n"],
      "packages/core/src/workloads/placement/events.ts": ["n"],
      "packages/raft/src/testing/cases/cluster-cases.ts": ["a", "b"],
      "packages/raft/src/testing/cases/unit-cases.ts": ["a", "b"],
      "packages/sim/src/chaos/record.ts": ["sound"],
      "packages/store/src/events/golden.test.ts": ["v"],
      "packages/store/src/events/pack-list.ts": ["c", "h", "s"],
      "packages/store/src/events/rows.ts": ["a", "b"],
    },
  },
  {
    reason: "They are sent between programs that may be of different versions, or are fields of the HTTP API or of JSON output.",
    names: {
      "packages/cli/src/cluster/backup/drill-cluster.ts": ["sound"],
      "packages/cli/src/cluster/backup/drill.process.test.ts": ["sound"],
      "packages/core/src/cluster/agent-protocol/frames.ts": ["t"],
      "packages/core/src/cluster/backup-job/shapes.ts": ["sound"],
      "packages/core/src/cluster/cloud-instance/managed-agent-routes.ts": ["standing"],
      "packages/core/src/delivery/application/shapes.ts": ["trouble"],
      "packages/core/src/monitoring/overview/routes.ts": ["q", "t"],
      "packages/core/src/monitoring/overview/shapes.ts": ["t"],
      "packages/core/src/storage/volume/order.ts": ["t"],
      "packages/core/src/workloads/bid/protocol.ts": ["v"],
      "packages/core/src/workloads/exec/routes.ts": ["t"],
      "packages/node/page/data/logs.ts": ["t"],
      "packages/node/page/parts/access/instance-stream.ts": ["t"],
      "packages/node/src/agent/control.ts": ["t"],
      "packages/node/src/agent/delivery/ingress/builtin/client.ts": ["t"],
      "packages/node/src/agent/link/uplink.test.ts": ["n"],
      "packages/node/src/agent/storage/migration/receiver.ts": ["t"],
      "packages/node/src/agent/workloads/migration/control.ts": ["t"],
      "packages/node/src/agent/workloads/streams/hop.ts": ["t"],
      "packages/node/src/cluster/transport/snapshot-words.ts": ["t"],
      "packages/node/src/monitoring/overview/search.ts": ["q"],
      "packages/store/src/backup/types.ts": ["sound"],
    },
  },
  {
    reason: "The simulator runs the previous release's code beside today's, and both must fit the same types.",
    names: {
      "packages/node/src/cluster/controllers/removed-member.ts": ["v"],
      "packages/node/src/cluster/controllers/state-divergence.ts": ["v"],
      "packages/node/src/cluster/member/cluster-clock.ts": ["sound"],
      "packages/node/src/cluster/member/join.ts": ["v"],
      "packages/node/src/cluster/member/rejoin-check.ts": ["v"],
      "packages/node/src/cluster/transport/handshake.ts": ["standing"],
      "packages/node/src/cluster/transport/peer-transport.ts": ["standing"],
      "packages/node/src/daemon/folder.ts": ["v"],
      "packages/raft/src/types.ts": ["e", "k", "m", "t", "v"],
      "packages/sim/src/cluster/peer-status.ts": ["v"],
      "packages/store/src/log/verify.ts": ["v"],
    },
  },
  {
    reason: "In the tests of Raft, r is the state as in its core, and a and b are any two random numbers.",
    names: {
      "packages/raft/src/testing/cases/lone.ts": ["r"],
      "packages/raft/src/testing/properties/random-cluster.ts": ["a", "b"],
    },
  },
  {
    reason: "Coordinates are called x and y everywhere.",
    names: {
      "packages/node/page/text/applications.ts": ["x"],
    },
  },
];
