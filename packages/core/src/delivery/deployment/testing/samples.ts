import { releaseOf, rolloutOf } from "../../release/testing/releases.ts";
import { noTraffic } from "../../routing/traffic.ts";
import {
  DeploymentAdvanced,
  DeploymentCountersNoted,
  DeploymentForgotten,
  DeploymentJudged,
  DeploymentRequested,
  DeploymentReworded,
  DeploymentStageInterrupted,
  DeploymentStandInChanged,
} from "../events.ts";

export const samples = [
  DeploymentRequested.of("web.2", { cause: "deploy", release: releaseOf(2), rollout: rolloutOf(), together: ["api.7"] }),
  DeploymentAdvanced.of("web.2", {
    trigger: "candidate-ready",
    state: "waiting",
    step: 1,
    waitsFor: "gate",
    reason: "a person must approve 100%",
  }),
  DeploymentCountersNoted.of("web.2", {
    readings: [{ entrance: "n1", sides: [{ routing: "web", side: "web-r1", series: "a", ...noTraffic }] }],
  }),
  DeploymentJudged.of("web.2", {
    verdict: "worse",
    why: "9 of 180 requests failed, against 0.3% on the stable side",
    stable: { requests: 3_420, errors: 10, slow: 31, p95Ms: 20 },
    candidate: { requests: 180, errors: 9, slow: 2, p95Ms: 20 },
    slowMs: 20,
  }),
  DeploymentStandInChanged.of("web.2", { isServing: true }),
  DeploymentStageInterrupted.of("web.2", {}),
  DeploymentReworded.of("web.2", { template: releaseOf(2).spec.template }),
  DeploymentForgotten.of("web.2", {}),
];
