import { AlertRuleRemoved, AlertRuleSet } from "../events.ts";

export const samples = [
  AlertRuleSet.of("hot", {
    settings: { kind: "above", measure: "temperature", warning: 70.5, critical: null, band: 5, forMs: 60_000, scope: "pool:gpu" },
  }),
  AlertRuleRemoved.of("hot", {}),
];
