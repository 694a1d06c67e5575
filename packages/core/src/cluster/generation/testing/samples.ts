/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.GenerationBegun.of("current", { generation: 1_798_165_100, clusterId: "b2".repeat(16) }),
  events.GenerationInherited.of("current", { origins: ["a1".repeat(16)] }),
  events.GenerationSettled.of("current", { abandoned: 2 }),
];
