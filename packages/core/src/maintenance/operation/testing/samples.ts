import * as events from "../events.ts";

const id = "5f0c1e7a";
const target = "5f0c1e7a/box7";
const until = 1_798_000_000_000;
const digest = "9c1e5f3a07b2d468";
const policy = {
  waves: [1, "25%"],
  soakMs: 600_000,
  failureDomain: "rack",
  maxUnavailable: 2,
  prepareAtOnce: 20,
  windows: ["Sat,Sun 02:00-06:00 Europe/Berlin"],
  approval: true,
};
const why = "the unit postgresql.service has failed";

export const samples = [
  events.OperationRequested.of(id, {
    kind: "rollout",
    title: "workers to debian 13.1",
    spec: { deployment: "workers" },
    policy,
    digest,
    waves: [1, 2, 5],
    reason: "new kernel",
  }),
  events.OperationApproved.of(id, { digest }),
  events.OperationPaused.of(id, { reason: "the sale begins" }),
  events.OperationResumed.of(id, { maxUnavailable: 3 }),
  events.OperationDeferred.of(id, { until }),
  events.OperationSoakBegun.of(id, { until }),
  events.OperationWaveBegun.of(id, { wave: 1 }),
  events.OperationStopped.of(id, { as: "failed", why: `box7: ${why}` }),
  events.OperationEnded.of(id, { as: "rolled-back", keptUntil: until }),
  events.OperationForgotten.of(id, {}),
  events.TargetPlanned.of(target, { wave: 1, rank: 2, incarnation: 41, domain: 1, params: { system: 0 } }),
  events.TargetStepBegun.of(target, {
    step: "drain",
    state: "active",
    until,
    boot: "b1",
    isDown: false,
    hasChanged: false,
    hasOrder: false,
    undrains: true,
    instances: ["logs.box7"],
  }),
  events.TargetReported.of(target, {
    stamp: { epoch: { generation: 1, index: 97 }, boot: "b2", sequence: 3 },
    outcome: "failed",
    why,
    progress: { done: 1, total: 2 },
    facts: { runs: "old" },
    evidence: [{ title: "journal", text: "postgresql.service: Failed with result 'exit-code'." }],
  }),
  events.TargetPrepared.of(target, {}),
  events.TargetInterrupted.of(target, {}),
  events.TargetTurnedBack.of(target, { why, until }),
  events.TargetEnded.of(target, { outcome: "rolled-back", why }),
  events.TargetRetried.of(target, {}),
  events.TargetForgotten.of(target, {}),
];
