/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";
import type { OidcProvider } from "../provider.ts";

export const sampleProvider: OidcProvider = {
  issuer: "https://id.example.org",
  clientId: "aether",
  scopes: ["email", "groups"],
  nameClaim: "email",
  groupsClaim: "groups",
  grants: [
    { group: "platform", role: "operator" },
    { group: "staff", role: "viewer" },
  ],
  lifetimeMs: 43_200_000,
};

export const samples = [
  events.OidcProviderSet.of("provider", { provider: sampleProvider }),
  events.OidcProviderRemoved.of("provider", {}),
  events.LoggedIn.of("0123456789", {
    account: "Ann.Müller@example.org",
    name: "ann.muller+0123456789@shop",
    role: "operator",
    tenant: "shop",
    group: "shop-team",
    until: 1_826_797_500_000,
    issue: 1,
    subject: "248289761001",
    from: "192.0.2.7",
  }),
  events.LoginsEnded.of("0123456789", { issues: [1], reason: "logout" }),
  events.LoginsForgotten.of("0123456789", {}),
];
