/** One event of each type. Their golden bytes are in fixtures/events. */
import { TrustRuleRemoved, TrustRuleSet, TrustRuleSuspended } from "../events.ts";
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

export const samples = [
  TrustRuleSet.of("shop", { rule: sampleRule, author: "ada" }),
  TrustRuleSuspended.of("shop", { reason: "its author ada was revoked" }),
  TrustRuleRemoved.of("shop", {}),
];
