import { AddedAgentReleased, AgentAddedForDemand, SpareAgentKept } from "../events.ts";

export const samples = [
  AgentAddedForDemand.of("a1", { because: "no node has room for web (3)", zones: ["eu-west-1a"], sizes: ["m7i.large"] }),
  SpareAgentKept.of("a1", { because: "no other node takes web", hasFailed: true }),
  AddedAgentReleased.of("a1", { because: "its work fits on other nodes" }),
];
