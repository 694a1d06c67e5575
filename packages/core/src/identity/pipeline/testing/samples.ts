/** One event of each type. Their golden bytes are in fixtures/events. */
import { TrustRuleRemoved, TrustRuleSet } from "../events.ts";
import type { TrustRule } from "../state.ts";

export const sampleRule: TrustRule = {
  issuer: "https://ci.example.org",
  claims: [
    { name: "repository_id", value: "74" },
    { name: "ref", value: "refs/heads/main" },
  ],
  role: "operator",
  scope: { applications: ["shop"] },
  lifetimeMs: 900_000,
};

export const samples = [TrustRuleSet.of("shop", { rule: sampleRule }), TrustRuleRemoved.of("shop", {})];
