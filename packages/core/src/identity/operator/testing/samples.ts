/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.OperatorAdded.of("oncall", { role: "operator", issue: 1, until: 1_826_797_500_000, renews: true }),
  events.CertificateRecorded.of("viewer", { role: "viewer", issue: 0, until: 1_826_797_500_000 }),
  events.OperatorRevoked.of("oncall", { reason: "laptop lost" }),
  events.OperatorPromoted.of("oncall", {}),
  events.OperatorDemoted.of("oncall", {}),
  events.OperatorMarkedAsProgram.of("oncall", {}),
  events.OperatorRightsSet.of("assistant", {
    scope: { applications: ["shop", "shop-pr-*"], hosts: ["*.preview.example.com"], secrets: ["previews/*"] },
    proposes: true,
  }),
];
