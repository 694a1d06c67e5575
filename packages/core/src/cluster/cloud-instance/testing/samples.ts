/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.InstanceWanted.of("n4", {
    attempt: 2,
    zone: "eu-central-1b",
    size: "m7g.large",
    spec: "5bec".repeat(10),
    why: "n4 is joining and has no machine",
    provider: "aws",
  }),
  events.InstanceAdopted.of("n1", {
    attempt: 1,
    zone: "",
    size: "cx22",
    instance: "4711",
    address: "203.0.113.7:7400",
    provider: "hetzner",
  }),
  events.InstanceAccepted.of("n4", { attempt: 2, instance: "i-0123456789abcdef0" }),
  events.InstanceRunning.of("n4", { attempt: 2, address: "10.0.0.4:7400" }),
  events.InstanceEnrolled.of("n4", { attempt: 2 }),
  events.InstanceDescribed.of("n4", { attempt: 2, zone: "eu-central-1b", spot: true }),
  events.InstanceRefused.of("n4", {
    attempt: 3,
    tag: "Capacity",
    code: "InsufficientInstanceCapacity",
    requestId: "9b2f1c1e-1d3c-4f0e-8f43-0d6f1f3ce1aa",
    message: "no m7g.large is left in eu-central-1b",
  }),
  events.InstanceRetried.of("n4", { by: "operator:olga" }),
  events.InstanceStopWanted.of("n4", { attempt: 2, why: "lost for 600 s" }),
  events.InstanceStopped.of("n4", { attempt: 2 }),
  events.InstanceRemovalWanted.of("n4", { attempt: 2, instance: "i-0123456789abcdef0", why: "it was stopped and is replaced" }),
  events.InstanceGone.of("n4", { attempt: 2, how: "deleted", fruitless: 0 }),
  events.InstanceReplacementOrdered.of("n4", { attempt: 2 }),
];
