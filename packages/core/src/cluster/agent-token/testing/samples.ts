/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";
import { defaultProfile as profile } from "../../../kernel/labels.ts";

const id = "9c".repeat(6);

export const samples = [
  events.AgentTokenCreated.of(id, { hash: "9c".repeat(32), name: null, profile, uses: 1, expires: 1_798_165_100_000 }),
  events.AgentTokenUsed.of(id, { node: "edge-7" }),
  events.AgentTokenRevoked.of(id, {}),
  events.AgentTokenForgotten.of(id, {}),
];
