/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.InstanceConditionRaised.of("prod", {
    area: "credentials",
    tag: "Auth",
    code: "AuthFailure",
    requestId: "9b2f1c1e",
    message: "the token is not valid — [masked]",
  }),
  events.InstanceConditionResolved.of("prod", { area: "credentials" }),
  events.TargetsWanted.of("prod", { balancer: "front", targets: [{ node: "n1", instance: "4711" }] }),
  events.TargetsReconciled.of("prod", { request: 5_000_000_000, added: 1, removed: 0 }),
];
