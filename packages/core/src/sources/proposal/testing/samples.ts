import { ProposalApproved, ProposalExpired, ProposalForgotten, ProposalRejected, ProposalSubmitted } from "../events.ts";

const id = "5f3a9c1e";
const revision = "0c41d7a2e96b38f5";

export const samples = [
  ProposalSubmitted.of(id, {
    reason: "one instance is too slow",
    expires: 1_795_261_500_000,
    revision,
    issue: 1,
    changes: [{ kind: "workload", name: "web", action: "change" }],
    request: { objects: [{ kind: "workload", name: "web", spec: { replicas: 2 } }], replace: false },
  }),
  ProposalApproved.of(id, { author: "assistant", revision }),
  ProposalRejected.of(id, { reason: "not before the sale" }),
  ProposalExpired.of(id, {}),
  ProposalForgotten.of(id, {}),
];
