/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.ClusterInitialised.of("prod", {
    clusterId: "0123456789abcdef".repeat(2),
    size: 3,
    provider: "local",
    featureLevel: 1,
    nextMember: 4,
    configuration: { cluster: { name: "prod", size: 3 }, raft: { tick_ms: 50 }, secret: "${secrets:cluster/secret}" },
  }),
  events.ArtifactRootCreated.of("prod", { root: "artifacts/prod" }),
  events.ClusterReady.of("prod", {}),
  events.ClusterScaled.of("prod", { from: 3, size: 5, nextMember: 6 }),
  events.MemberMinted.of("prod", { member: 5_000_000_000, node: "n4" }),
  events.AccessRefused.of("prod", { what: "PUT /v1/settings/a", identity: "viewer:vera", address: "127.0.0.1:52114", count: 3 }),
  events.CheckpointRecorded.of("prod", {
    upTo: 2 ** 40,
    chain: "9f86d081884c7d65".repeat(4),
    state: "2c26b46b68ffc68f".repeat(4),
    signer: "n1",
    certificate: "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n",
    signature: "MEUCIQDx",
  }),
  events.LeaderElected.of("prod", { node: "n2", member: 2, term: 7 }),
  events.FeatureLevelRaised.of("prod", { from: 1, level: 2 }),
  events.ClusterConfigured.of("prod", {
    configuration: { cluster: { name: "prod", size: 3 }, backup: { interval: "15m", remote_token: "${secrets:backup/token}" } },
  }),
  events.ClusterRecovered.of("prod", {
    from: "n2",
    oldClusterId: "0123456789abcdef".repeat(2),
    clusterId: "fedcba9876543210".repeat(2),
    member: 9,
    upTo: 2 ** 33 + 7,
    chain: "9f86d081884c7d65".repeat(4),
  }),
  events.LogTimeAhead.of("prod", { clock: 1_795_257_900_000 }),
  events.LogTimeRewound.of("prod", {
    from: 1_826_793_900_000,
    to: 1_795_257_900_000,
    rules: [
      { noun: null, field: "since", treatment: { as: "shifted" } },
      { noun: "workload", field: "purgeAt", treatment: { as: "capped", afterMs: 604_800_000 } },
    ],
    opaque: ["setting"],
  }),
];
